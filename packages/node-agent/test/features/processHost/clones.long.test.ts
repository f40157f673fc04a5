/** Two agents with one id, on real sockets. A script stands in for the engine. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"

import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { ReplicaHost } from "@coterie/rebalancer"
import { freePorts } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Scope } from "effect"

import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { Status } from "../../../src/runtime/status/Status.ts"
import { stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { quickly, until } from "../replicas/fleet.ts"
import { failureOf, isAlive, platform } from "./machine.ts"

/** `n1` is the only voter. A machine's number gives its address, and `n2` is listed at that of machine 2. */
const machines = Effect.fnUntraced(function* (mode: "heartbeat" | "swim") {
  const folder = yield* temporaryFolder
  const keys = [newSwimKey()]
  const network = yield* makeSwimMemoryNetwork
  const ports = [0, ...(yield* Effect.promise(() => freePorts(3)))]
  const addressOf = (number) => `127.0.0.1:${ports[number]}`
  const program = `${folder}/engine`
  writeFileSync(program, '#!/bin/sh\n[ "$1" = --version ] || exec sleep 120\n', { mode: 0o755 })
  const pidAt = (number) => JSON.parse(readFileSync(`${folder}/${number}/acme@a/replica.json`)).process.pid
  const used = new Set<number>()
  yield* Effect.addFinalizer(() =>
    Effect.sync(() =>
      [...used]
        .map(pidAt)
        .filter(isAlive)
        .map((pid) => process.kill(pid))
    )
  )
  const together = yield* stopTogether
  const boot = Effect.fnUntraced(function* (id: string, number: number, movedTo?: number) {
    const peers = [1, 2].map((one) => ({
      id: `n${one}`,
      address: `http://${addressOf(one === 2 ? (movedTo ?? 2) : 1)}`
    }))
    const config = yield* platform.configFrom({
      cluster: "test",
      node: { id, stateFolder: `${folder}/state${number}` },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: addressOf(movedTo ?? number) },
      membership: { mode, keys, ...(mode === "swim" ? { seeds: [addressOf(1)] } : { peers }) },
      election: { voters: ["n1"] },
      backend: { kind: "etcd" },
      replicas: { host: { directory: `${folder}/${number}` }, profiles: { default: { program } } }
    })
    const layer = platform.layer(config, mode === "swim" ? { swimTransport: network.layer(addressOf(number)) } : {})
    const [services, scope] = yield* together(Effect.all([Layer.build(layer), Effect.scope]))
    const host = Context.get(services, ReplicaHost)
    const findings = Effect.flatMap(Context.get(services, Status).sources, (all) =>
      Effect.forEach(all, ({ read }) => read)
    )
    return {
      host,
      halt: Scope.close(scope, Exit.void),
      startReplica: Effect.promise(async () => {
        const command = ["etcd", "--initial-cluster=a=http://127.0.0.1:1"]
        await host.start(await host.prepare("acme", "a"), { role: "voter", command })
        used.add(number)
      }),
      runs: Effect.promise(async () => (await host.list()).some(({ isRunning }) => isRunning)),
      says: Effect.map(findings, (all) =>
        all
          .flatMap((one) => one.findings)
          .flatMap(({ code, summary }) => (code === "replicas.clonedMachine" ? summary : []))
          .join()
      )
    }
  })
  return { addressOf, boot, folder, pidAt, marker: (number) => `${folder}/state${number}/test/n2/clone.json` }
})

/** Several rounds of questions, in virtual time. */
const rounds = Effect.sleep("12 seconds")

it.effect("a clone ends its replica, deletes nothing, and stays stopped until an operator acts", () =>
  Effect.gen(function* () {
    const { addressOf, boot, folder, marker, pidAt } = yield* machines("heartbeat")
    const n1 = yield* boot("n1", 1)
    const original = yield* boot("n2", 2)
    yield* original.startReplica
    yield* Effect.sleep("1 second")
    const pid = pidAt(2)
    const clone = yield* boot("n2", 3)
    yield* clone.startReplica
    yield* until(clone.runs, (runs) => !runs)
    const both = `at ${addressOf(3)} is taken for a clone of the one at ${addressOf(2)}`
    for (const { says } of [n1, original, clone]) yield* until(says, (said) => said.includes(both))
    const destroy = () => failureOf(clone.host.destroy({ group: "acme", name: "a" }))
    assert.include(yield* Effect.promise(destroy), both)
    assert.isTrue(existsSync(`${folder}/3/acme@a/enabled`))

    // The original comes back as the younger process.
    yield* Effect.andThen(clone.halt, original.halt)
    const again = yield* boot("n2", 3)
    yield* Effect.sleep("1 second")
    const restarted = yield* boot("n2", 2)
    yield* rounds
    assert.deepStrictEqual([yield* restarted.runs, pidAt(2), yield* again.runs], [true, pid, false])

    yield* again.halt
    for (const { says } of [n1, restarted]) yield* until(says, (said) => said === "")
    yield* restarted.halt
    rmSync(marker(3))
    yield* until((yield* boot("n2", 3)).runs, Boolean)
  }).pipe(quickly)
)

it.effect("a restart, also at a new address, is not taken for a clone", () =>
  Effect.gen(function* () {
    const { boot, marker } = yield* machines("heartbeat")
    const n1 = yield* boot("n1", 1)
    for (const movedTo of [2, 3]) {
      const n2 = yield* boot("n2", 2, movedTo)
      yield* rounds
      assert.deepStrictEqual([yield* n1.says, yield* n2.says, existsSync(marker(2))], ["", "", false])
      yield* n2.halt
    }
  }).pipe(quickly)
)

it.effect("a clone that SWIM shuts out yields too", () =>
  Effect.gen(function* () {
    const { addressOf, boot, marker } = yield* machines("swim")
    yield* boot("n1", 1)
    const original = yield* boot("n2", 2)
    yield* Effect.andThen(original.startReplica, rounds)
    const clone = yield* boot("n2", 3)
    yield* until(clone.says, (said) => said.includes(`a clone of the one at ${addressOf(2)}`))
    yield* until(
      Effect.sync(() => existsSync(marker(3))),
      Boolean
    )
    assert.isTrue(yield* original.runs)
  }).pipe(quickly)
)
