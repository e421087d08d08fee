// Typical uses of popular packages. Each function gets an order, which it may change.
import { TZDate } from "@date-fns/tz";
import { Temporal } from "@js-temporal/polyfill";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, randomBytes, utf8ToBytes } from "@noble/hashes/utils.js";
import Ajv from "ajv";
import addFormats from "ajv-formats";
import Big from "big.js";
import BigNumber from "bignumber.js";
import { parse as parseCsv } from "csv-parse/sync";
import currency from "currency.js";
import { addBusinessDays } from "date-fns/addBusinessDays";
import { differenceInDays } from "date-fns/differenceInDays";
import { format } from "date-fns/format";
import { parseISO } from "date-fns/parseISO";
import dayjs from "dayjs";
import dayjsZones from "dayjs/plugin/timezone.js";
import dayjsUtc from "dayjs/plugin/utc.js";
import Decimal from "decimal.js";
import equal from "fast-deep-equal";
import { produce } from "immer";
import Joi from "joi";
import _ from "lodash";
import { DateTime, Duration, Settings } from "luxon";
import moment from "moment-timezone";
import { nanoid } from "nanoid";
import * as R from "ramda";
import * as uuid from "uuid";
import validator from "validator";
import YAML from "yaml";
import * as yup from "yup";
import { z } from "zod";

dayjs.extend(dayjsUtc);
dayjs.extend(dayjsZones);
Settings.defaultLocale = "en-US";
// Fills the library's pool before any command runs.
nanoid();

const line = (count = 2, price = "19.99") => ({ count, price });
export const newOrder = () => ({
  at: "2030-03-29T12:00:00Z",
  buyer: { email: "ada@example.com", iban: "DE89370400440532013000" },
  csv: 'name,count\n"a, b",2\n',
  lines: [line(), line(1, "0.10"), line()],
  zone: "Europe/Berlin",
});

const ajv = addFormats(new Ajv());
const isUnique = ajv.compile({ type: "array", uniqueItems: true });
const sumWith = (Type, { lines }) =>
  lines.reduce((sum, { price, count }) => sum.plus(new Type(price).times(count)), new Type(0));

/** These give the result that they give outside a service. */
export const WORKING = {
  "zod parse": (o) => z.array(z.object({ price: z.coerce.number() })).parse(o.lines),
  "zod record": (o) => z.record(z.string(), z.email()).safeParse(o.buyer).error.message,
  "ajv const": (o) => ajv.validate({ const: line() }, o.lines[0]),
  "ajv uniqueItems": (o) => [isUnique(o.lines), isUnique.errors],
  "ajv formats": (o) => ajv.validate({ type: "string", format: "date-time" }, o.at),
  "joi convert": (o) => Joi.object({ count: Joi.number(), price: Joi.number() }).validate(o.lines[0]),
  "joi unique": (o) => Joi.array().unique().validate(o.lines).error.message,
  "joi email": (o) => Joi.string().email().validate(o.buyer.email),
  "yup cast": (o) => yup.array(yup.object({ price: yup.number() })).validateSync(o.lines),
  "yup invalid": (o) => yup.object({ iban: yup.string().email() }).isValidSync(o.buyer),
  "validator texts": (o) => [validator.isEmail(o.buyer.email), validator.isIBAN(o.buyer.iban)],
  "validator dates": (o) => [validator.isISO8601(o.at), validator.isAfter(o.at, "2030-01-01")],
  "luxon from parts": (o) => DateTime.utc(2030, o.lines.length, 1).endOf("month").toISO(),
  "luxon offset": (o) => DateTime.fromISO(o.at, { zone: "UTC+2" }).plus({ days: 3 }).toFormat("d LLL HH:mm"),
  "luxon duration": (o) => Duration.fromObject({ hours: o.lines.length }).as("minutes"),
  "date-fns format": (o) => format(addBusinessDays(parseISO(o.at), 2), "PPpp"),
  "date-fns difference": (o) => differenceInDays(o.at, "2030-01-01"),
  "dayjs format": (o) => dayjs(o.at).add(1, "month").format("D MMM YYYY"),
  "dayjs difference": (o) => dayjs.utc(o.at).diff("2030-01-01", "day"),
  "moment format": (o) => moment(o.at).endOf("quarter").format("LLL"),
  "moment zone": (o) => moment.tz(o.at, o.zone).add(3, "days").format(),
  "Temporal date": (o) => Temporal.PlainDate.from(o.at.slice(0, 10)).add({ months: 11 }).toString(),
  "Temporal instant": (o) => Temporal.Instant.from(o.at).add({ hours: 30 }).epochMilliseconds,
  "decimal.js sum": (o) => sumWith(Decimal, o).div(7).toFixed(4),
  "decimal.js power": (o) => new Decimal(o.lines[0].price).pow("1.5").toString(),
  "big.js sum": (o) => sumWith(Big, o).div(7).toFixed(4),
  "big.js root": (o) => new Big(o.lines[0].price).sqrt().toString(),
  "bignumber.js sum": (o) => sumWith(BigNumber, o).div(7).toFixed(4),
  "bignumber.js format": (o) => new BigNumber(o.lines[0].price).pow(4).toFormat(2),
  "currency.js distribute": (o) => currency(o.lines[0].price).distribute(3).map(String),
  "currency.js format": (o) => currency(o.lines[0].price).multiply(1000).format(),
  "lodash compare": (o) => [_.isEqual(o, newOrder()), _.isPlainObject(o), _.uniqWith(o.lines, _.isEqual)],
  "lodash copy": (o) => [_.set(_.cloneDeep(o), "buyer.email", ""), _.omit(o, "buyer.iban")],
  "lodash group": (o) => _.groupBy(_.orderBy(o.lines, "price"), "count"),
  "lodash change": (o) => [_.remove(o.lines, { count: 1 }), _.merge(o, { buyer: { tags: ["new"] } })],
  "ramda compare": (o) => [R.equals(o, newOrder()), R.uniq(o.lines), R.isEmpty(o.buyer), R.toString(o)],
  "ramda copy": (o) => [R.mergeDeepRight(R.clone(o), { buyer: { n: 1 } }), R.dissocPath(["lines", 0], o)],
  "immer copy": (o) => produce(structuredClone(o), (draft) => void draft.lines.shift()),
  "uuid v5": (o) => uuid.v5(o.buyer.email, uuid.v5.URL),
  "uuid validate": (o) => [uuid.validate(o.zone), uuid.validate(uuid.NIL)],
  "fast-deep-equal new": (o) => [equal(o, newOrder()), equal(newOrder(), o)],
  "fast-deep-equal stored": (o) => o.lines.map((each) => equal(each, o.lines[0])),
  "csv-parse rows": (o) => parseCsv(o.csv),
  "csv-parse columns": (o) => parseCsv(o.csv, { columns: true, cast: true }),
  "yaml stringify": (o) => YAML.stringify(o),
  "@noble/hashes sha256": (o) => bytesToHex(sha256(utf8ToBytes(JSON.stringify(o)))),
};

/** These use the agreed time or random numbers. */
export const AGREED = {
  "lodash random": () => [_.random(1e9), _.shuffle(_.range(9))],
  "lodash now": () => _.now(),
  "luxon now": () => DateTime.utc().toISO(),
  "dayjs now": () => dayjs().toISOString(),
  "moment now": () => moment().toISOString(),
};

/** These fail with an error that has the given text. With a third item, they fail only on that source. */
export const FAILING = {
  "luxon zone": [(o) => DateTime.fromISO(o.at, { zone: o.zone }).toISO(), "Intl cannot"],
  "luxon setZone": [(o) => DateTime.fromISO(o.at).setZone("Asia/Tokyo").toISO(), "Intl cannot"],
  "date-fns zone": [(o) => String(new TZDate(o.at, o.zone).getHours()), "Intl cannot"],
  "dayjs zone": [(o) => dayjs(o.at).tz(o.zone).format(), "depends on the machine's locale"],
  "Temporal instant as text": [(o) => Temporal.Instant.from(o.at).toString(), "Intl cannot"],
  "Temporal zone": [(o) => Temporal.Instant.from(o.at).toZonedDateTimeISO(o.zone).toString(), "Intl cannot"],
  "immer produce": [(o) => produce(o, (draft) => void draft.lines.shift()), "cannot be frozen", "state"],
  "uuid v4": [() => uuid.v4(), "Use context.id"],
  "uuid v7": [() => uuid.v7(), "Use context.id"],
  "nanoid default": [() => nanoid(), "Use context.id"],
  "nanoid short": [() => nanoid(8), "Use context.id"],
  "yaml parse": [(o) => YAML.parse(`zone: ${o.zone}`), 'allow: ["environment"]'],
  "@noble/hashes randomBytes": [() => bytesToHex(randomBytes(8)), "Use context.id"],
};

export const USES = { ...WORKING, ...AGREED, ..._.mapValues(FAILING, ([use]) => use) };
