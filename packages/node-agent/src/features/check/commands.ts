import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { directFlags } from "../../cli/options.ts"
import type { Feature } from "../../Feature.ts"
import { Values } from "../../runtime/Values.ts"
import { checkFlags } from "./flags.ts"
import { findingCodes } from "./ignoreFlag.ts"

export const checkCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("check", checkFlags, (flags) =>
    Effect.flatMap(
      Effect.promise(() => import("./runCheck.ts")),
      ({ runCheck }) => runCheck(features, flags)
    )
  ).pipe(
    withHelp({
      description: "Show a cluster's health, with the cause and remedy of each problem; changes nothing",
      uses: directFlags,
      examples: {
        "coterie check 10.0.0.1:2379": "Check a cluster through any of its members",
        "coterie check https://10.0.0.1:2379 --tls-ca ca.pem --username root --password-file password":
          "Connect with TLS and credentials",
        "coterie check 10.0.0.1:2379 --without n2": "Ask whether n2 may stop now",
        "coterie check /run/valkey/valkey.sock --watch 5s": "Watch Valkey or Redis through a Unix socket"
      }
    })
  )

const code = Argument.String("code").pipe(
  Argument.withDescription("A finding's code, such as etcd.noSpace; or its prefix, such as etcd"),
  Argument.annotate(Values, findingCodes),
  Argument.optional
)

export const explainCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("explain", { code }, ({ code }) =>
    Effect.flatMap(
      Effect.promise(() => import("./explain/runExplain.ts")),
      ({ runExplain }) => runExplain(features, Option.getOrUndefined(code))
    )
  ).pipe(
    withHelp({
      description: "Explain a finding and its remedy; without a code, list all codes",
      uses: ["json", "no-color"],
      examples: {
        "coterie explain group.noQuorum": "Explain one finding",
        "coterie explain etcd": "List the codes for etcd"
      }
    })
  )
