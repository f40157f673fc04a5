/** Commands that explain where leaders sit, and where they would be better. */
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags } from "../../cli/options.ts"
import { asking, limitFlag } from "../../cli/runCommand.ts"
const localityQueries = () => import("./cli/queries.ts")

const place = (name: string) =>
  Argument.String(name).pipe(Argument.withDescription("A replica's id or its address"), Argument.optional)

/** `coterie rtt` */
export const rttCommand = Command.make(
  "rtt",
  {
    from: place("from"),
    to: place("to"),
    matrix: onOff(
      "matrix",
      "Print a table of replicas, or of zones beyond 30 replicas; ~ marks an estimate, and ! an old or contradicted value"
    )
  },
  (selection) => asking(localityQueries, ({ showRtt }) => showRtt(selection))
).pipe(
  withHelp({
    description: "Show the round trips between all replicas, or those of one link",
    uses: readFlags,
    examples: {
      "coterie rtt --matrix": "Show all round trips as a table",
      "coterie rtt n1 n2": "Show one link"
    }
  })
)

/** `coterie locality` */
export const localityCommand = Command.make("locality").pipe(
  withHelp({
    description: "Show where leaders would go if nodes failed or links changed",
    uses: [],
    examples: {}
  }),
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
    ).pipe(
      withHelp({
        description: "Show the leaders and costs of the groups, before and after the assumptions",
        uses: readFlags,
        examples: {
          'coterie locality plan --if "n3 down" --if "zone b +80ms"': "Assume a failed node and a slow zone"
        }
      })
    )
  ])
)

/** `coterie decisions` */
export const decisionsCommand = Command.make(
  "decisions",
  {
    limit: limitFlag("decisions"),
    follow: onOff("follow", "Keep printing decisions as they are made").pipe(Flag.withAlias("f"))
  },
  (flags) =>
    asking(
      () => import("./cli/decisions.ts"),
      ({ showDecisions }) => showDecisions(flags)
    )
).pipe(
  withHelp({
    description: "List the latest decisions about leaders, newest last",
    uses: readFlags,
    examples: {
      "coterie decisions -n 20": "Show the last 20 decisions",
      "coterie decisions --follow": "Keep printing new ones"
    }
  })
)

/** `coterie why group` */
export const whyGroupCommand = Command.make(
  "group",
  {
    group: Argument.String("group").pipe(
      Argument.withDescription("A group of the engine, or a shard by one of its slots or servers")
    )
  },
  ({ group }) =>
    asking(
      () => import("./cli/queries.ts"),
      ({ whyGroup }) => whyGroup(group)
    )
).pipe(
  withHelp({
    description: "Explain why a group's leader is where it is, what another voter would gain, and what blocks a move",
    uses: readFlags,
    examples: { "coterie why group default": "Explain the leader of etcd or rqlite" }
  })
)
