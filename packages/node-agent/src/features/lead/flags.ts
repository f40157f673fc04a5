/** The flags of `coterie lead`. */
import { Argument, type Command, Flag } from "effect/cli"

import { onOff } from "../../cli/onOff.ts"
import { storeFlags } from "../../cli/storeFlags.ts"
import { durationBetween, HostPort } from "../../config/configValues.ts"

const text = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(description))

/** The flags as the command declares them. */
export const leadFlags = {
  ...storeFlags,
  name: Flag.optional(text("name", "NAME", "Name of the election; give each program its own (default leader)")),
  self: Flag.optional(text("self", "NAME", "Name of this process (default: host name and process id)")),
  lease: text(
    "lease",
    "DURATION",
    "How long the other processes wait before they replace an unreachable leader (default 10s; 15s with kubernetes:)"
  ).pipe(Flag.withSchema(durationBetween("1s", "24h")), Flag.optional),
  handOver: text(
    "hand-over",
    "DURATION",
    "How long the command may take to end after SIGTERM or SIGINT (default 10s)"
  ).pipe(Flag.withDefault("10s"), Flag.withSchema(durationBetween("1ms", "24h"))),
  period: text(
    "period",
    "DURATION",
    "For cron jobs: the shortest time between two runs. Only one machine runs the command each time. Needs --name"
  ).pipe(Flag.withSchema(durationBetween("1s", "366d")), Flag.optional),
  now: onOff(
    "now",
    "Run a scheduled job now, outside its schedule. The run is recorded, and uses up no tick. Needs --name"
  ),
  skipIfHeld: onOff("skip-if-held", "Exit with 0 if another process holds the lease"),
  listen: text(
    "listen",
    "HOST:PORT",
    "Serve /leader at this address: 200 while this process leads, otherwise 503 (default without a command: 127.0.0.1:4040)"
  ).pipe(Flag.withSchema(HostPort), Flag.optional),
  command: Argument.String("command").pipe(
    Argument.withDescription("The program and its arguments, after --. It gets the variable COTERIE_FENCING_TOKEN"),
    Argument.variadic()
  )
}

/** What `coterie lead` is given. */
export type LeadFlags = Command.Command.Config.Infer<typeof leadFlags>
