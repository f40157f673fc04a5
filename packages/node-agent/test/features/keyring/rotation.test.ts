/**
 * The rotation of docs/operators/kubernetes.md, with agents that are replaced as pods are: one by one, each with only
 * the keys in the Secret.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, References, Scope } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { configFrom } from "../../AgentConfig.ts"
import { AgentServices, builtInAgent } from "../../builtInAgent.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const manual = readFileSync(join(import.meta.dirname, "../../../../../docs/operators/kubernetes.md"), "utf8")
const keys: Record<string, string> = { "old.key": newSwimKey(), "new.key": newSwimKey() }
const rounds = [...manual.matchAll(/round((?: \w+\.key)+)/g)].map(([, files]) =>
  files
    .trim()
    .split(" ")
    .map((file) => keys[file])
)

const isMixed = (lines: ReadonlyArray<string>) =>
  lines.some((line) => /different keys \(\w{8} on pod-\d; \w{8} on pod-\d\)/.test(line))

it.live("the manual's rounds keep the agents together and end with the new key, and status shows mixed keys", () =>
  Effect.gen(function* () {
    const network = yield* makeSwimMemoryNetwork
    const stateFolder = yield* temporaryFolder
    const all = yield* Effect.acquireRelease(Scope.make("parallel"), (scope) => Scope.close(scope, Exit.void))
    const startPod = Effect.fnUntraced(function* (number: number, secret: ReadonlyArray<string>) {
      const config = yield* configFrom({
        cluster: "test",
        node: { id: `pod-${number}`, stateFolder },
        api: { ops: "127.0.0.1:0" },
        peer: { listen: "127.0.0.1:0" },
        membership: { mode: "swim", seeds: [`127.0.0.1:${Math.max(1, number - 1)}`], keys: secret },
        election: { strategy: "none" }
      })
      const scope = yield* Scope.fork(all)
      const swimTransport = network.layer(`127.0.0.1:${number}`)
      const agent = yield* Layer.buildWithScope(builtInAgent({ config, swimTransport }), scope)
      const { url } = Context.get(agent, ApiServer)
      return {
        rings: Context.get(agent, AgentServices).keyring.list,
        problems: Effect.promise(
          async () => ((await (await fetch(`${url}/v1/status`)).json()) as { problems: Array<string> }).problems
        ),
        stop: Scope.close(scope, Exit.void)
      }
    })

    let pod = yield* startPod(1, [keys["old.key"]])
    const oldId = (yield* pod.rings)[0].keys[0].keyId
    const mixed: Array<boolean> = []
    for (const [index, secret] of rounds.entries()) {
      const next = yield* startPod(index + 2, secret)
      for (const { rings } of [pod, next])
        yield* eventually(rings, (found) => found.filter((ring) => ring.keys !== undefined).length === 2)
      mixed.push(isMixed(yield* next.problems))
      yield* pod.stop
      pod = next
    }
    assert.deepStrictEqual(mixed, [false, true, false])
    const held = (yield* pod.rings).flatMap((ring) => ring.keys ?? [])
    assert.lengthOf(held, 1)
    assert.notStrictEqual(held[0].keyId, oldId)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)
