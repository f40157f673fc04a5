import { Flag } from "effect/cli"

/** A flag without a value: on if it is given, and off otherwise. It has no `--no-` form. */
export const onOff = (name: string, description: string): Flag.Flag<boolean> =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false), Flag.withoutNegation)
