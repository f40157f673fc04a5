import { rmSync, writeFileSync } from "node:fs"

import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"

import { defineEngine, defineFeature, makeAgent } from "../../../src/compose.ts"
import { tlsKeys } from "../../../src/config/sections/engineKeys.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { readTls } from "../../../src/engines/credentials.ts"
import { OpenEngines } from "../../../src/runtime/engines/OpenEngines.ts"
import { statusReport } from "../../../src/runtime/status/handlers.ts"
import { expired, makeCa } from "../../support/certificates.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const clusterKey = newSwimKey()

it.effect("an agent follows backend.tls, keeps the last usable files, and another agent's status says so", () =>
  Effect.gen(function* () {
    const folder = yield* temporaryFolder
    const network = yield* makeSwimMemoryNetwork
    const { ca, issue } = yield* Effect.promise(makeCa)
    const [old, renewed] = yield* Effect.promise(() => Promise.all([issue("old", expired), issue("new")]))
    const tls = { ca: `${folder}/ca.pem`, cert: `${folder}/node.pem`, key: `${folder}/node.key` }
    const write = (texts) => Object.entries(texts).map(([role, text]) => writeFileSync(tls[role], text))
    const opened = []
    const open = (engine, key) =>
      Effect.as(
        Effect.map(readTls(engine.tls, key), ({ cert }) => opened.push(cert)),
        {}
      )
    const program = makeAgent([
      defineFeature({
        name: "test",
        engines: { fake: defineEngine({ keys: tlsKeys, reloadable: ["tls"], open }) }
      })
    ])
    const start = (number, more = {}) =>
      Effect.flatMap(
        program.configFrom({
          cluster: "test",
          node: { id: `n${number}`, stateFolder: folder },
          api: { ops: "127.0.0.1:0" },
          peer: { listen: "127.0.0.1:0" },
          membership: { seeds: ["127.0.0.1:1"], keys: [clusterKey] },
          election: { strategy: "none" },
          ...more
        }),
        (config) => Layer.build(program.layer(config, { swimTransport: network.layer(`127.0.0.1:${number}`) }))
      )
    write({ ca, ...old })
    const n1 = yield* start(1)
    const n2 = yield* start(2, { backend: { kind: "fake", tls } })
    const says = (pattern) =>
      eventually(Effect.provideContext(statusReport, n1), ({ problems }) => pattern.test(problems.join()))

    yield* says(/node.pem of agent n2 expired on 1961/)
    write({ cert: renewed.cert })
    yield* says(/agent n2 cannot load the files of backend.tls: .* the key does not match/)
    write({ ...renewed, ca: ca + ca.slice(0, 200) })
    yield* says(/ca.pem holds a damaged or incomplete certificate/)
    rmSync(tls.ca)
    yield* says(/ca.pem cannot be read/)
    // A driver that opens only now gets the previous files too.
    assert.include(yield* readTls(Context.get(n2, OpenEngines).all[0].login().tls, "backend"), {
      ca,
      cert: old.cert
    })
    write({ ca })
    yield* says(/^$/)
    yield* Effect.sleep("3 seconds")
    assert.deepStrictEqual(opened, [old.cert, renewed.cert])
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "None"), withVirtualTime)
)
