/** Commands that show the store and the agents as they are. */
import { Argument, Command, Flag } from "effect/cli"

import { asking, limit, showing, watch } from "../../cli/runCommand.ts"

const queries = () => import("./cli/groups.ts")
const storeModule = () => import("./cli/store.ts")

/** `coterie status` */
export const status = Command.make(
  "status",
  {
    failOn: Flag.Literals("fail-on", ["degraded"]).pipe(
      Flag.withDescription("Exit code 4 unless the status is ok"),
      Flag.optional
    ),
    watch
  },
  ({ failOn, watch }) => showing(watch, queries, ({ showStatus }) => showStatus(failOn))
).pipe(Command.withDescription("The agent at a glance, and every trouble with what to do"))

/** `coterie store` */
export const store = Command.make("store", { watch }, ({ watch }) =>
  showing(watch, storeModule, ({ showStore }) => showStore)
).pipe(
  Command.withDescription(
    "Every replica of the store: its role, whether it answers, its log position, what a write would cost with it as leader; of a Valkey Cluster its slots, memory and zone"
  )
)

/** `coterie groups` */
export const groups = Command.make("groups", { watch }, ({ watch }) =>
  showing(watch, queries, ({ showGroups }) => showGroups)
).pipe(Command.withDescription("Every group of the engine, its leader, and why the leader sits there"))

/** `coterie history` */
export const history = Command.make(
  "history",
  {
    group: Argument.String("group").pipe(
      Argument.withDescription("A group of the engine; without it, all groups and the agents"),
      Argument.optional
    ),
    limit: limit("changes")
  },
  (wanted) => asking(storeModule, ({ showHistory }) => showHistory(wanted))
).pipe(
  Command.withDescription("Who led the store and the agents before, why that changed, and who asked for it")
)

/** `coterie decisions` */
export const decisions = Command.make(
  "decisions",
  {
    limit: limit("decisions"),
    follow: Flag.Boolean("follow").pipe(
      Flag.withAlias("f"),
      Flag.withDescription("Keep printing decisions as they are made"),
      Flag.withDefault(false),
      Flag.withoutNegation
    )
  },
  (flags) => asking(queries, ({ showDecisions }) => showDecisions(flags))
).pipe(Command.withDescription("The latest decisions about leaders, newest last"))
