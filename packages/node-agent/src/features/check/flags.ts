import { type Command, Flag } from "effect/cli"

import { acceptUnchecked, verbose, watch } from "../../cli/runCommand.ts"
import { addressFlags, textFlag } from "../../direct/contact/flags.ts"
import { ignoreFlag } from "./ignoreFlag.ts"

export const checkFlags = {
  without: Flag.String("without").pipe(
    Flag.withMetavar("NODE"),
    Flag.withDescription(
      "Say whether this member, host or zone may stop now: exit code 0 for yes, 4 for no; may be repeated"
    ),
    Flag.atLeast(0)
  ),
  acceptsUnchecked: acceptUnchecked,
  expect: Flag.Int("expect").pipe(
    Flag.withMetavar("N"),
    Flag.withDescription("Report a problem if fewer members respond"),
    Flag.filter(
      (count) => count >= 1,
      (count) => `expected 1 or more, got ${count}`
    ),
    Flag.optional
  ),
  ignore: ignoreFlag("Mute the findings with this code"),
  verbose,
  watch,
  format: Flag.Literals("format", ["nagios", "prometheus"]).pipe(
    Flag.withDescription("Print the result for a monitoring system; nagios also uses the exit codes of Nagios"),
    Flag.optional
  ),
  save: textFlag("save", "FILE", "Also record the members' responses in this file, without passwords or data"),
  from: textFlag("from", "FILE", "Diagnose a file that --save wrote, without using the network"),
  ...addressFlags
}

export type CheckFlags = Command.Command.Config.Infer<typeof checkFlags>
