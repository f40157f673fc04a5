/** `coterie accept-disk`, given to another node's agent. No engine runs here. */
import { existsSync, renameSync } from "node:fs"

import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { ReplicaHost } from "@coterie/rebalancer"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { commandLine } from "../../../src/commandLine/commandLine.ts"
import { ApiServer } from "../../../src/compose.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { processHost } from "../../../src/features/processHost/feature.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { quickly, until } from "../replicas/fleet.ts"
import { platform } from "./machine.ts"

it.effect("gives up the replicas of a missing directory, and of no other", () =>
  Effect.gen(function* () {
    const network = yield* makeSwimMemoryNetwork
    const folder = yield* temporaryFolder
    const keys = [newSwimKey()]
    const together = yield* stopTogether
    const start = Effect.fnUntraced(function* (number: number) {
      const config = yield* platform.configFrom({
        cluster: "test",
        node: { id: `n${number}`, stateFolder: folder },
        api: { ops: "127.0.0.1:0" },
        peer: { listen: "127.0.0.1:0" },
        membership: { mode: "swim", seeds: ["127.0.0.1:1", "127.0.0.1:2"], keys },
        election: { voters: ["n1"] },
        backend: { kind: "etcd" },
        replicas: {
          host: { directory: `${folder}/${number}` },
          profiles: { default: { program: "/bin/sh" } }
        }
      })
      const swimTransport = network.layer(`127.0.0.1:${number}`)
      return yield* together(Layer.build(platform.layer(config, { swimTransport })))
    })
    const [n1, n2] = yield* Effect.forEach([1, 2], start, { concurrency: 2 })
    const host = Context.get(n2, ReplicaHost)
    const words = ["accept-disk", "n2", "--endpoint", Context.get(n1, ApiServer).url]
    const accept = Effect.suspend(() => runCommand(words, [], commandLine([processHost])))

    yield* Effect.promise(() => host.prepare("acme", "a"))
    yield* until(accept, ({ out }) => /nothing was changed/.test(out))
    assert.lengthOf(yield* Effect.promise(() => host.list()), 1)

    renameSync(`${folder}/2`, `${folder}/old`)
    assert.match((yield* accept).out, /n2 uses its new disk, and has given up its replicas of acme/)
    assert.isEmpty(yield* Effect.promise(() => host.list()))
    yield* Effect.promise(() => host.prepare("acme", "b"))
    assert.isTrue(existsSync(`${folder}/old/acme@a`))
  }).pipe(quickly)
)
