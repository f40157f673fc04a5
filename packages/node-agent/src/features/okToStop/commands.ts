/** The command that asks whether nodes may stop. */
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { readFlags } from "../../cli/options.ts"
import { acceptUnchecked, asking, verbose } from "../../cli/runCommand.ts"
import { durationBetween } from "../../config/configValues.ts"
import { engineFlags } from "../../direct/contact/flags.ts"
import type { Feature } from "../../Feature.ts"
import { waiveFlag } from "../check/ignoreFlag.ts"

const place = (kind: "host" | "zone") =>
  Flag.String(kind).pipe(
    Flag.withMetavar(kind.toUpperCase()),
    Flag.withDescription(`Every node of this ${kind}; may be repeated`),
    Flag.atLeast(0)
  )

/** `coterie ok-to-stop` */
export const okToStopCommand = (features: ReadonlyArray<Feature>) =>
  Command.make(
    "ok-to-stop",
    {
      nodes: Argument.String("node").pipe(
        Argument.withDescription("A member of the engine, the agent beside it, a host or a zone"),
        Argument.atLeast(0)
      ),
      hosts: place("host"),
      zones: place("zone"),
      acceptsUnchecked: acceptUnchecked,
      ignored: waiveFlag,
      verbose,
      wait: Flag.String("wait").pipe(
        Flag.withMetavar("DURATION"),
        Flag.withOptionalValue("10m"),
        Flag.withDescription("Ask again until the answer is yes, for at most 10m; --wait 30s sets another limit"),
        Flag.withSchema(durationBetween("1s", "1d")),
        Flag.optional
      ),
      engine: engineFlags
    },
    ({ engine, verbose, wait, ...selection }) =>
      asking(
        () => import("./askOkToStop.ts"),
        ({ askOkToStop }) => askOkToStop(selection, { features, engine, wait, isVerbose: verbose })
      )
  ).pipe(
    withHelp({
      description: "Say whether these nodes may stop together: exit code 0 for yes, 4 for no",
      uses: readFlags,
      examples: {
        "coterie ok-to-stop n2 --engine 10.0.0.1:2379": "Ask the engine, without an agent",
        "coterie ok-to-stop --zone eu-west-1a": "Ask the agent about a whole zone",
        "coterie ok-to-stop n2 --wait 5m": "Wait until n2 may stop"
      }
    })
  )
