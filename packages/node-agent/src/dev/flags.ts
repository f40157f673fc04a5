/** The flags of `coterie dev`. */
import { type Command, Flag } from "effect/cli"

import { onOff } from "../cli/onOff.ts"

/** The flags as the command declares them. */
export const devFlags = {
  latency: Flag.String("latency").pipe(
    Flag.withMetavar("a-b=80ms"),
    Flag.withDescription(
      "Round trip between two of the nodes alpha to echo, by name or first letter; may be repeated. Default: 256ms to echo, 10ms between the others"
    ),
    Flag.atLeast(0)
  ),
  membership: Flag.Literals("membership", ["swim", "heartbeat"]).pipe(
    Flag.withDescription("How the agents find each other (default swim)"),
    Flag.withDefault("swim")
  ),
  advise: onOff("advise", "The agents only advise, so that you can move the leader yourself"),
  once: onOff("once", "Stop when the leader is well placed and print before and after; exit code 1 on timeout"),
  deadlineSeconds: Flag.Int("deadline-seconds").pipe(
    Flag.withDescription("How long --once may take, 1 to 3600 (default 45)"),
    Flag.withDefault(45),
    Flag.filter(
      (seconds) => seconds >= 1 && seconds <= 3600,
      (seconds) => `expected 1 to 3600, got ${seconds}`
    )
  )
}

/** What `coterie dev` is given. */
export type DevFlags = Command.Command.Config.Infer<typeof devFlags>
