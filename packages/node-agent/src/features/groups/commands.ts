import { Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { acceptUnchecked, asking, limitFlag, showing, watch } from "../../cli/runCommand.ts"
import { engineFlags, wantsEngine } from "../../contact/flags.ts"
import type { Feature } from "../../Feature.ts"
import { leaderFlags, runLeader } from "../../runtime/election/commands.ts"
import type { Engines } from "../../runtime/engines/Engines.ts"
import { memberArgument } from "../drain/commands.ts"

const queries = () => import("./cli/groups.ts")
const storeModule = () => import("./cli/store.ts")

/** `coterie store` */
export const storeCommand = (kinds: Engines["Service"]) =>
  Command.make("store", { watch }, ({ watch }) =>
    showing(watch, storeModule, ({ showStore }) => showStore(kinds))
  ).pipe(
    Command.withDescription(
      "List the engine's replicas with their role, state and lag, or their slots and memory"
    )
  )

/** `coterie groups` */
export const groupsCommand = Command.make("groups", { watch }, ({ watch }) =>
  showing(watch, queries, ({ showGroups }) => showGroups)
).pipe(Command.withDescription("List the engine's groups, their leaders, and why each leader is there"))

/** `coterie history` */
export const historyCommand = Command.make(
  "history",
  {
    group: Argument.String("group").pipe(
      Argument.withDescription("A group of the engine; without it, all groups and the agents"),
      Argument.optional
    ),
    limit: limitFlag("changes")
  },
  (wanted) => asking(storeModule, ({ showHistory }) => showHistory(wanted))
).pipe(Command.withDescription("List the changes of leader, each with its cause and who requested it"))

/** `coterie leader`, for a group too. */
export const groupLeaderCommand = (features: ReadonlyArray<Feature>) =>
  Command.make(
    "leader",
    {
      group: Argument.String("group").pipe(
        Argument.withDescription(
          "A group of the engine, or a shard by one of its slots or servers; without it, the agents' own leader"
        ),
        Argument.optional
      ),
      transfer: leaderFlags.transfer,
      stay: Flag.Boolean("stay").pipe(
        Flag.withDescription("With GROUP --transfer: pin the leader there until the next manual transfer"),
        Flag.withDefault(false),
        Flag.withoutNegation
      ),
      wait: leaderFlags.wait,
      acceptsUnchecked: acceptUnchecked,
      engine: engineFlags
    },
    ({ acceptsUnchecked, engine, group, stay, transfer, wait }) => {
      if (wantsEngine(engine))
        return Option.isSome(group) && Option.isSome(transfer) && !stay
          ? asking(
              () => import("./cli/transferAtEngine.ts"),
              ({ transferAtEngine }) =>
                transferAtEngine(features, engine, {
                  group: group.value,
                  to: transfer.value,
                  acceptsUnchecked
                })
            )
          : new CliFailure({
              code: exitCode.usage,
              detail: "--engine requires GROUP --transfer NODE, and takes no --stay"
            })
      if (Option.isSome(group) && Option.isSome(transfer))
        return asking(
          () => import("./cli/transferGroup.ts"),
          ({ moveGroup }) => moveGroup({ group: group.value, to: transfer.value, stay, acceptsUnchecked })
        )
      return stay
        ? new CliFailure({ code: exitCode.usage, detail: "--stay requires GROUP --transfer NODE" })
        : runLeader({ transfer, wait }, group)
    }
  ).pipe(Command.withDescription("Show the leader of the agents or of a group, or transfer leadership"))

const group = Argument.String("group").pipe(
  Argument.withDescription("A group of the engine, as coterie groups shows it")
)

/** `coterie pin group` */
export const pinGroupCommand = Command.make(
  "group",
  { group, node: memberArgument, acceptsUnchecked: acceptUnchecked },
  ({ acceptsUnchecked, group, node }) =>
    asking(
      () => import("./cli/transferGroup.ts"),
      ({ moveGroup }) => moveGroup({ group, to: node, stay: true, acceptsUnchecked })
    )
).pipe(
  Command.withDescription(
    "Transfer a group's leadership to the replica beside a node, and pin it there; the same as leader GROUP --transfer NODE --stay"
  )
)

/** `coterie unpin group` */
export const unpinGroupCommand = Command.make("group", { group }, ({ group }) =>
  asking(
    () => import("./cli/transferGroup.ts"),
    ({ unpinGroup }) => unpinGroup(group)
  )
).pipe(Command.withDescription("Unpin a group, so that its leader may move again"))
