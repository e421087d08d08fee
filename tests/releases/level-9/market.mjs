import { marketWith } from "./services.mjs";

export default marketWith({});
