/** These commands show the engine's replicas, groups and history, and move or pin a group's leader. */
import { Option } from "effect"
import { Argument, Command } from "effect/cli"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
import { acceptUnchecked, asking, limitFlag, showing, watch } from "../../cli/runCommand.ts"
import { engineFlags, wantsEngine } from "../../direct/contact/flags.ts"
import type { Engines } from "../../engines/Engines.ts"
import type { Feature } from "../../Feature.ts"
import { leaderFlags, runLeader } from "../../runtime/election/commands.ts"
import { memberArgument } from "../drain/commands.ts"

const queries = () => import("./cli/groups.ts")
const storeModule = () => import("./cli/store.ts")

const usage = (detail: string) => new CliFailure({ code: exitCode.usage, detail })

export const engineCommand = (kinds: Engines["Service"]) =>
  Command.make("engine", { watch }, ({ watch }) =>
    showing(watch, storeModule, ({ showStore }) => showStore(kinds))
  ).pipe(
    withHelp({
      description: "List the engine's replicas with their role, state and lag, or their slots and memory",
      uses: readFlags,
      examples: {
        "coterie engine": "List the members of the engine",
        "coterie engine --watch": "Watch a replica catch up"
      }
    })
  )

export const groupsCommand = Command.make(
  "groups",
  { all: onOff("all", "List each group, also when there are more than 50"), watch },
  ({ all, watch }) => showing(watch, queries, ({ showGroups }) => showGroups(all))
).pipe(
  withHelp({
    description: "List the engine's groups, their leaders, and why each leader is there",
    uses: readFlags,
    examples: { "coterie groups": "Show who leads each group" }
  })
)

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
).pipe(
  withHelp({
    description: "List the changes of leader, each with its cause and who requested it",
    uses: readFlags,
    examples: {
      "coterie history": "Show all recent changes",
      "coterie history default -n 10": "Show the last ten changes of one group"
    }
  })
)

/** `coterie leader`, for a group too. */
export const groupLeaderCommand = (features: ReadonlyArray<Feature>) =>
  Command.make(
    "leader",
    {
      group: Argument.String("group").pipe(
        Argument.withDescription(
          "A group of the engine, or a shard by one of its slots or servers; without it, the agents' own leader, or with --engine the engine's only group"
        ),
        Argument.optional
      ),
      transfer: leaderFlags.transfer,
      stay: onOff("stay", "With GROUP --transfer: pin the leader there until the next manual transfer"),
      wait: leaderFlags.wait,
      acceptsUnchecked: acceptUnchecked,
      engine: engineFlags
    },
    ({ acceptsUnchecked, engine, group, stay, transfer, wait }) => {
      if (wantsEngine(engine)) {
        if (stay) return usage("--stay needs agents, because they keep the pin")
        if (wait && Option.isNone(transfer)) return usage("--wait requires --transfer NODE")
        const wanted = { group: Option.getOrUndefined(group), acceptsUnchecked }
        return asking(
          () => import("./cli/transferAtEngine.ts"),
          ({ showLeaderAtEngine, transferAtEngine }) =>
            Option.isSome(transfer)
              ? transferAtEngine(features, engine, { ...wanted, to: transfer.value })
              : showLeaderAtEngine(features, engine, wanted.group)
        )
      }
      if (Option.isSome(group) && Option.isSome(transfer))
        return asking(
          () => import("./cli/transferGroup.ts"),
          ({ moveGroup }) => moveGroup({ group: group.value, to: transfer.value, stay, acceptsUnchecked })
        )
      return stay
        ? usage("--stay requires GROUP --transfer NODE")
        : runLeader({ transfer, wait }, group, { hasEngineFlag: true })
    }
  ).pipe(
    withHelp({
      description: "Show the leader of a group or of the agents, or transfer leadership",
      uses: changeFlags,
      examples: {
        "coterie leader --engine 10.0.0.1:2379": "Show who leads etcd, without an agent",
        "coterie leader --transfer n2 --engine 10.0.0.1:2379": "Make n2 its leader",
        "coterie leader": "Show the agents' own leader",
        "coterie leader stream/ORDERS --transfer n2 --stay":
          "Through the agents, move a NATS stream's leader and pin it"
      }
    })
  )

const group = Argument.String("group").pipe(
  Argument.withDescription("A group of the engine, as coterie groups shows it")
)

export const pinGroupCommand = Command.make(
  "group",
  { group, node: memberArgument, acceptsUnchecked: acceptUnchecked },
  ({ acceptsUnchecked, group, node }) =>
    asking(
      () => import("./cli/transferGroup.ts"),
      ({ moveGroup }) => moveGroup({ group, to: node, stay: true, acceptsUnchecked })
    )
).pipe(
  withHelp({
    description:
      "Transfer a group's leadership to the replica beside a node, and pin it there; the same as leader GROUP --transfer NODE --stay",
    uses: changeFlags,
    examples: { "coterie pin group default n2": "Keep the leader of etcd or rqlite on n2" }
  })
)

export const unpinGroupCommand = Command.make("group", { group }, ({ group }) =>
  asking(
    () => import("./cli/transferGroup.ts"),
    ({ unpinGroup }) => unpinGroup(group)
  )
).pipe(
  withHelp({
    description: "Unpin a group, so that its leader may move again",
    uses: changeFlags,
    examples: { "coterie unpin group default": "Unpin the leader of etcd or rqlite" }
  })
)
