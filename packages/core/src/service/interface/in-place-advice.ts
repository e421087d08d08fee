/** For a definition that converts something, and follows no version. */
export const IN_PLACE_ADVICE = "To edit a service in place, raise version to the next whole number";
