/** The command of the SQL console. */
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"
import { durationBetween, HostPort } from "../../config/configValues.ts"
import type { Feature } from "../../Feature.ts"

const listenDefault = "127.0.0.1:7432"
const deadlineDefault = "30s"

/** `coterie sql` */
export const sqlCommand = (features: ReadonlyArray<Feature>) =>
  Command.make(
    "sql",
    {
      file: Argument.String("file").pipe(
        Argument.withDescription(
          "Run the statements of this file; without it, read them from the prompt or the standard input"
        ),
        Argument.optional
      ),
      command: Flag.String("command").pipe(
        Flag.withAlias("c"),
        Flag.withMetavar("SQL"),
        Flag.withDescription("Run these statements as one transaction"),
        Flag.optional
      ),
      csv: onOff("csv", "Print rows as CSV"),
      listen: Flag.String("listen").pipe(
        Flag.withMetavar("HOST:PORT"),
        Flag.withOptionalValue(listenDefault),
        Flag.withDescription(
          `Serve psql and drivers at ${listenDefault}; --listen=HOST:PORT sets another loopback address (password: env COTERIE_SQL_PASSWORD, or random)`
        ),
        Flag.withSchema(HostPort),
        Flag.optional
      ),
      deadline: Flag.String("deadline").pipe(
        Flag.withMetavar("DURATION"),
        Flag.withDescription(`End a query that runs longer than this (default ${deadlineDefault})`),
        Flag.withDefault(deadlineDefault),
        Flag.withSchema(durationBetween("100ms", "1h"))
      )
    },
    (wanted) =>
      asking(
        () => import("./runConsole.ts"),
        ({ runConsole }) => runConsole(features, wanted)
      )
  ).pipe(
    withHelp({
      description: "Query the cluster in SQL, or make several changes in one transaction",
      uses: changeFlags,
      examples: {
        "coterie sql": "Open a prompt",
        'coterie sql -c "SELECT * FROM members"': "Run one query",
        "coterie sql --listen": "Serve psql and drivers"
      }
    })
  )
