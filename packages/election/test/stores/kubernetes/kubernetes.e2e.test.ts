/** The lease store against a real API server with RBAC. Each case has a namespace of its own. */
import { once } from "node:events"
import { copyFileSync, writeFileSync } from "node:fs"
import { connect, createServer } from "node:net"
import { networkInterfaces } from "node:os"
import { join } from "node:path"

import { skippable } from "@coterie/membership/testing"
import {
  type Kubernetes,
  type KubernetesAccount,
  pollUntil,
  requireKubernetes,
  selfSigned,
  startKubernetes
} from "@coterie/tools-engines"
import { assert, describe, layer } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { afterEach, vi } from "vitest"

import { LeaseStore } from "../../../src/index.ts"
import { lead } from "../../../src/lead.ts"
import { layerKubernetes } from "../../../src/stores/kubernetes/kubernetes.ts"
import { leaseStoreContract } from "../../../src/testing/index.ts"
import { temporaryFolder } from "../../support/temporaryFolder.ts"

class Server extends Context.Service<Server, Kubernetes>()("@coterie/election/test/store/kubernetes.e2e.test/Server") {}

const storeOf = (options: Partial<KubernetesAccount>) => layerKubernetes({ ...options, timeout: "60 seconds" })
const open = (options: Partial<KubernetesAccount>) => Effect.map(Layer.build(storeOf(options)), Context.get(LeaseStore))
const account = (namespace: string, leases?: Array<string>) =>
  Server.use((server) => Effect.promise(() => server.account(namespace, leases)))
const kubectl = (namespace: string, words: string, input?: string) =>
  Server.use((server) => Effect.promise(() => server.kubectl([`--namespace=${namespace}`, ...words.split(" ")], input)))

const take = Effect.fnUntraced(function* (store: LeaseStore["Service"], holder: string, epochMin = 1) {
  const epoch = yield* store.takeOver("jobs", {
    from: yield* store.read("jobs"),
    holder,
    ttlMillis: 600_000,
    epochMin
  })
  assert.isDefined(epoch)
  return { holder, epoch }
})

const until = (condition: () => boolean) =>
  Effect.promise(() => pollUntil(() => (condition() ? undefined : String(condition)), { timeoutMillis: 100_000 }))

const server = Layer.effect(Server, Effect.orDie(startKubernetes({ addresses: ["::1"] })))
const shared = Layer.unwrap(Effect.map(account("contract"), storeOf))

afterEach(() => void vi.unstubAllEnvs())

const twoStops = () => ({ a: new AbortController(), b: new AbortController() })

describe.skipIf(!requireKubernetes("leases in Kubernetes").available)("leases in Kubernetes", () => {
  layer(Layer.provideMerge(shared, server), { timeout: "120 seconds", excludeTestServices: true })((it) => {
    for (const { name, run } of leaseStoreContract) it.effect(name, ({ skip }) => skippable(run, skip))

    it.effect("a Role for one Lease is enough, and a refusal names the Role that is missing", () =>
      Effect.gen(function* () {
        const store = yield* open(yield* account("least", ["jobs"]))
        const by = yield* take(store, "a#1")
        assert.strictEqual((yield* store.read("jobs"))?.seq, 1, "a fresh takeover confirms its holder at once")
        assert.isTrue(yield* store.renew("jobs", by))
        assert.match(yield* kubectl("least", "get lease jobs"), /jobs +a#1/)
        const { message, reason } = yield* Effect.flip(store.read("other"))
        assert.strictEqual(reason._tag, "Unauthorized")
        assert.match(message, /403.*serviceaccount:least:app.*Role with get, create and update on the Lease other/)
      })
    )

    it.effect("a deleted Lease counts as held, and comes back with its notes and a higher epoch", () =>
      Effect.gen(function* () {
        const options = yield* account("deleted")
        const holder = yield* open(options)
        const follower = yield* open(options)
        const by = yield* take(holder, "a#1")
        yield* holder.notes.write("jobs", "text", { by, from: 0, text: "n2 is drained" })
        const before = yield* follower.read("jobs")
        yield* kubectl("deleted", "delete lease jobs")

        assert.isFalse(yield* holder.renew("jobs", by))
        assert.deepStrictEqual(yield* follower.read("jobs"), { ...before, seq: 0 })
        assert.isUndefined(
          yield* follower.takeOver("jobs", { from: before, holder: "b#1", ttlMillis: 1000, epochMin: 1 })
        )
        assert.isAbove((yield* take(follower, "b#1")).epoch, by.epoch)
        const newcomer = yield* open(options)
        assert.deepStrictEqual(yield* newcomer.notes.read("jobs", "text"), {
          version: 1,
          text: "n2 is drained"
        })
      })
    )

    it.effect("a released Lease that is deleted counts as held too, and a loss of notes is logged", () =>
      Effect.gen(function* () {
        const options = yield* account("lost")
        const store = yield* open(options)
        const by = yield* take(store, "a#1")
        yield* store.notes.write("jobs", "text", { by, from: 0, text: "paused" })
        yield* store.release("jobs", by)
        yield* kubectl("lost", "delete lease jobs")
        assert.strictEqual((yield* store.read("jobs"))?.holder, "unknown")

        yield* take(yield* open(options), "newcomer#1")
        const lines: Array<string> = []
        yield* Effect.provide(
          store.read("jobs"),
          Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
        )
        assert.match(lines.join(), /the Lease has lost its notes/)
      })
    )

    it.effect("epochs skip to epochMin, as after a restore, and what others wrote on the Lease stays", () =>
      Effect.gen(function* () {
        const store = yield* open(yield* account("edited"))
        const { epoch } = yield* take(store, "a#1")
        yield* kubectl("edited", "label lease jobs team=blue")
        const by = yield* take(store, "b#1", epoch + 3_600_000)
        assert.strictEqual(by.epoch, epoch + 3_600_000)
        yield* store.notes.write("jobs", "x".repeat(64), { by, from: 0, text: "longest name" })
        assert.strictEqual((yield* store.notes.read("jobs", "x".repeat(64)))?.text, "longest name")
        assert.include(yield* kubectl("edited", "get lease jobs --show-labels"), "team=blue")
      })
    )

    it.effect("epochs skip further than leaseTransitions can count, as after the restore of an old backup", () =>
      Effect.gen(function* () {
        const options = yield* account("restored")
        const store = yield* open(options)
        let { epoch } = yield* take(store, "a#1")
        for (const step of [30 * 86_400_000, 1, 2e9 - 4, 1, 1, 2 ** 31]) {
          epoch += step
          const by = yield* take(store, "b#1", epoch)
          assert.strictEqual(by.epoch, epoch)
          assert.isTrue(yield* store.renew("jobs", by))
        }
        assert.strictEqual((yield* (yield* open(options)).read("jobs"))?.epoch, epoch)
      })
    )

    it.effect("a refusal that no Role would mend has the server's reason, and asks for no Role", () =>
      Effect.gen(function* () {
        const store = yield* open(yield* account("ending"))
        yield* kubectl("ending", "delete namespace ending --wait=false")
        const { message } = yield* Effect.eventually(
          Effect.flip(
            Effect.suspend(() =>
              store.takeOver(crypto.randomUUID(), {
                from: undefined,
                holder: "a#1",
                ttlMillis: 1000,
                epochMin: 1
              })
            )
          )
        )
        assert.match(message, /403.*being terminated$/)
        assert.notInclude(message, "Role")
      })
    )

    it.effect(
      "an empty Lease from a manifest is taken, and a note beyond the room of annotations is refused with the reason",
      () =>
        Effect.gen(function* () {
          const store = yield* open(yield* account("full"))
          const empty = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata: { name: "jobs" } }
          yield* kubectl("full", "create --filename=-", JSON.stringify(empty))
          const by = yield* take(store, "a#1")
          const write = (note: string) => store.notes.write("jobs", note, { by, from: 0, text: "<".repeat(32_768) })
          for (const note of "abcdefg") assert.isTrue(yield* write(note))
          assert.match((yield* Effect.flip(write("h"))).message, /422.*262144 bytes/)
          assert.isTrue(yield* store.renew("jobs", by))
        })
    )

    it.effect("a new token and a new authority count from the next request", () =>
      Effect.gen(function* () {
        const options = yield* account("rotated")
        const folder = yield* temporaryFolder
        const tokenFile = join(folder, "token")
        const caFile = join(folder, "ca.crt")
        writeFileSync(tokenFile, "expired")
        writeFileSync(caFile, (yield* selfSigned).certificate)
        const store = yield* open({ ...options, tokenFile, caFile })
        assert.include((yield* Effect.flip(store.read("jobs"))).message, "certificate")
        copyFileSync(options.caFile, caFile)
        assert.match((yield* Effect.flip(store.read("jobs"))).message, /401: Unauthorized$/)
        copyFileSync(options.tokenFile, tokenFile)
        yield* take(store, "a#1")
      })
    )

    it.effect("a namespace that does not exist is named at the first write", () =>
      Effect.gen(function* () {
        const options = yield* account("wide")
        yield* kubectl("wide", "create clusterrole leases --verb=get,create,update --resource=leases")
        yield* kubectl("wide", "create clusterrolebinding leases --clusterrole=leases --serviceaccount=wide:app")
        const store = yield* open({ ...options, namespace: "misspelt" })
        assert.isUndefined(yield* Effect.eventually(store.read("jobs")))
        assert.include((yield* Effect.flip(take(store, "a#1"))).message, 'namespaces "misspelt" not found')
      })
    )

    const hasIpv6 = Object.values(networkInterfaces())
      .flat()
      .some((face) => face?.address === "::1")
    it.effect("the pod's address of the server may be IPv6", ({ skip }) =>
      Effect.gen(function* () {
        skip(!hasIpv6, "the machine has no IPv6 on its loopback interface")
        const { url, ...options } = yield* account("six")
        const relay = createServer((client) => {
          const upstream = connect(Number(new URL(url).port), "127.0.0.1")
          client.on("error", () => {}).pipe(upstream)
          upstream.on("error", () => {}).pipe(client)
        })
        yield* Effect.acquireRelease(
          Effect.promise(() => once(relay.listen(0, "::1"), "listening")),
          () => Effect.sync(() => relay.close())
        )
        vi.stubEnv("KUBERNETES_SERVICE_HOST", "::1")
        vi.stubEnv("KUBERNETES_SERVICE_PORT", String((relay.address() as { port: number }).port))
        yield* take(yield* open(options), "a#1")
      })
    )

    it.effect("lead: one process leads at a time and tokens rise, through deletions and a handover", () =>
      Effect.gen(function* () {
        const { url, ...options } = yield* account("lead", ["leader"])
        const store = `kubernetes:${url}?${new URLSearchParams(options).toString()}`
        const tokens: Array<number> = []
        const leading = new Set<string>()
        let most = 0
        const stops = twoStops()
        const runs = Object.entries(stops).map(([self, { signal }]) =>
          lead({ store, self, signal, lease: "3 seconds" }, async ({ signal, token }) => {
            most = Math.max(most, leading.add(self).size)
            tokens.push(token)
            await once(signal, "abort")
            leading.delete(self)
          })
        )
        yield* Effect.addFinalizer(() => Effect.promise(() => (stops.a.abort(), stops.b.abort(), Promise.all(runs))))
        const after = Effect.fnUntraced(function* (fault: Effect.Effect<unknown, never, Server>) {
          yield* until(() => leading.size > 0)
          const before = tokens.length
          yield* fault
          yield* until(() => tokens.length > before)
        })
        yield* after(kubectl("lead", "delete lease leader"))
        yield* after(kubectl("lead", "delete lease leader"))
        yield* after(Effect.sync(() => stops[leading.has("a") ? "a" : "b"].abort()))
        assert.strictEqual(most, 1)
        assert.isAbove(tokens[0] ?? 0, 1e12)
        assert.deepStrictEqual(
          tokens,
          [...new Set(tokens)].toSorted((left, right) => left - right)
        )
      })
    )
  })
})
