/** The command that makes tokens for callers of the API. */
import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../cli/help/withHelp.ts"
import { roles } from "../core/roles.ts"

/** `coterie token` */
export const token = Command.make("token").pipe(
  withHelp({
    description: "Create tokens for callers on other machines",
    uses: [],
    examples: {}
  }),
  Command.withSubcommands([
    Command.make(
      "create",
      {
        name: Argument.String("name").pipe(
          Argument.withDescription("Name of the token's holder, as shown in the audit log")
        ),
        role: Flag.Literals("role", roles).pipe(
          Flag.withDescription(
            "probe: read the leader and metrics; viewer: read everything; operator: also make changes"
          )
        ),
        file: Flag.String("file").pipe(
          Flag.withMetavar("FILE"),
          Flag.withDescription("Add its hash to this file, the agents' api.tokens_file"),
          Flag.optional
        )
      },
      ({ file, ...holder }) =>
        Effect.flatMap(
          Effect.promise(() => import("../cli/token.ts")),
          ({ createToken }) => createToken(holder, file)
        )
    ).pipe(
      withHelp({
        description: "Print a new token without contacting an agent",
        uses: ["json"],
        examples: {
          "coterie token create alice --role operator --file tokens":
            "Create a token that may make changes, and add its hash to the file"
        }
      })
    )
  ])
)
