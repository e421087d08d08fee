// A service whose only command is short and does much work.
import { collection, defineService } from "destiny";

export default defineService({
  name: "costly",
  collections: { counters: collection() },
  commands: {
    increaseAll({ counters }) {
      for (let key = 0; key < 500; key += 1) counters.set(`${key}`, (counters.get(`${key}`) ?? 0) + 1);
      return counters.get("0");
    },
  },
});
