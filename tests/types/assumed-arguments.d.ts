// Most tests and benchmarks are the only callers of their services, and annotate arguments without a schema. This
// declaration lets them. The build checks the examples without it, and `tsconfig.json` in this folder checks the rule.
interface Function {
  readonly hasCheckedArgument: true;
}
