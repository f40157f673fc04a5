/** Commands that explain where leaders and slots sit, and where they would be better. */
import { Argument, Command, Flag } from "effect/cli"

import { oneSlot } from "../../cli/commands/pins.ts"
import { asking } from "../../cli/runCommand.ts"

const rebalanceModule = () => import("../slots/cli/rebalance.ts")
const localityQueries = () => import("./cli/queries.ts")

/** `coterie why` */
export const why = Command.make("why").pipe(
  Command.withDescription("Explain what the agents decided"),
  Command.withSubcommands([
    Command.make("leader", {}, () =>
      asking(
        () => import("../../runtime/election/showLeader.ts"),
        ({ whyLeader }) => whyLeader
      )
    ).pipe(
      Command.withDescription("Why the agents' leader leads, whose votes it has, and why nobody else leads")
    ),
    Command.make(
      "group",
      { group: Argument.String("group").pipe(Argument.withDescription("A group of the engine")) },
      ({ group }) => asking(localityQueries, ({ whyGroup }) => whyGroup(group))
    ).pipe(
      Command.withDescription(
        "Why a group is led from where it is, what another voter would gain, and what blocks it for how long"
      )
    ),
    Command.make("shard", oneSlot, (wanted) =>
      asking(
        () => import("../slots/cli/slots.ts"),
        ({ whySlot }) => whySlot(wanted)
      )
    ).pipe(
      Command.withDescription("Why a slot, or the slot of a key, is where it is, and where else it could be")
    ),
    Command.make(
      "node",
      {
        node: Argument.String("node").pipe(
          Argument.withDescription("Address of a server of the Valkey Cluster, or id of its agent")
        )
      },
      ({ node }) => asking(rebalanceModule, ({ whyPlaced }) => whyPlaced({ node }))
    ).pipe(Command.withDescription("Why a primary carries what it carries, and what would help"))
  ])
)

/** `coterie rebalance` */
export const rebalance = Command.make(
  "rebalance",
  {
    assumptions: Flag.String("if").pipe(
      Flag.withMetavar("ASSUMPTION"),
      Flag.withDescription('Such as "add 2 nodes", "drain NODE" or "lose NODE"; may be repeated'),
      Flag.atLeast(0)
    ),
    commands: Flag.Boolean("commands").pipe(
      Flag.withDescription("Print only the command lines that move the slots by hand"),
      Flag.withDefault(false),
      Flag.withoutNegation
    )
  },
  ({ assumptions, commands }) =>
    asking(rebalanceModule, ({ showBalance }) => showBalance(assumptions, commands))
).pipe(
  Command.withDescription("Measure a Valkey Cluster and print which slots should move, and what that gains"),
  Command.withSubcommands([
    Command.make("apply", {}, () => asking(rebalanceModule, ({ applyBalance }) => applyBalance)).pipe(
      Command.withDescription("Move them; Ctrl-C stops, and the next call goes on from there")
    )
  ])
)

const place = (name: string) =>
  Argument.String(name).pipe(Argument.withDescription("A replica's id or its address"), Argument.optional)

/** `coterie rtt` */
export const rtt = Command.make(
  "rtt",
  {
    from: place("from"),
    to: place("to"),
    matrix: Flag.Boolean("matrix").pipe(
      Flag.withDescription("Print a table, up to 30 places; ~ is estimated, ! is old or contradicted"),
      Flag.withDefault(false),
      Flag.withoutNegation
    )
  },
  (selection) => asking(localityQueries, ({ showRtt }) => showRtt(selection))
).pipe(Command.withDescription("Round trips between replicas, or of one link"))

/** `coterie locality` */
export const locality = Command.make("locality").pipe(
  Command.withDescription("Ask where leaders would sit"),
  Command.withSubcommands([
    Command.make(
      "plan",
      {
        assumptions: Flag.String("if").pipe(
          Flag.withMetavar("ASSUMPTION"),
          Flag.withDescription('Such as "n3 down", "zone b +80ms" or "n1-n2 120ms"; may be repeated'),
          Flag.atLeast(0)
        )
      },
      ({ assumptions }) => asking(localityQueries, ({ showPlan }) => showPlan(assumptions))
    ).pipe(Command.withDescription("Leaders and costs of the groups, before and after the assumptions"))
  ])
)
