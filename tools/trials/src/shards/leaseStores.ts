/** The stores in which the trial's lease lives, and what can happen to each. */
import { renameSync, writeFileSync } from "node:fs"

import { leaseLock } from "@coterie/election/store/postgres"
import {
  type EngineNode,
  type EngineStartFailed,
  httpAnswer,
  type Postgres,
  startKubernetes
} from "@coterie/tools-engines"
import type { Wan } from "@coterie/tools-wan"
import { Effect, Schedule, type Scope } from "effect"
import { Client } from "pg"

import { shardOptions } from "./protocol.ts"
import { type Relay, relayAddress } from "./startRelay.ts"

/** A store of leases as the faults see it. */
export interface TrialStore {
  /** The server's URL on loopback. */
  readonly url: string
  /** The options of `runShards` for a host that reaches the server at this URL. */
  readonly optionsAt: (url: string) => { readonly store: string; readonly secret?: string }
  /** What `takeDown` does, in words. */
  readonly outage: string
  readonly takeDown: (millis: number) => Effect.Effect<void, EngineStartFailed>
  readonly empty: Effect.Effect<unknown>
  readonly backUp: Effect.Effect<unknown>
  /** Whether another coordinator has taken over since `backUp`. */
  readonly isBackupOutdated: Effect.Effect<boolean>
  readonly restore: Effect.Effect<unknown>
  /** Gives the hosts a new token, and returns once the server refuses the old one. */
  readonly rotateToken?: Effect.Effect<void>
  /** Restarts the primary, which persists nothing. */
  readonly restart?: Effect.Effect<void>
  /** Stops replication, and gives the failover that loses all writes since. */
  readonly stopReplication?: Effect.Effect<Effect.Effect<void>>
  /** Administration that loses nothing. */
  readonly administer?: Effect.Effect<unknown>
  /**
   * Leaves a transaction open that the coordinator's `leaseLock` guards, as a machine does that dies without closing
   * its connections.
   */
  readonly leaveGuardOpen?: Effect.Effect<void, never, Scope.Scope>
  /** Each host's way to the store, if it is not a TCP relay to `url`. */
  readonly relays?: ReadonlyArray<Relay>
}

const { name } = shardOptions

const termIn = (table: string): string => `(SELECT coalesce(max(epoch), 0) FROM ${table} WHERE name = '${name}')`

/** The lease table in the server that also has the fenced data. */
export const postgresStore = ({ node, query, url }: Postgres): TrialStore => ({
  url,
  optionsAt: (store) => ({ store }),
  outage: "PostgreSQL down",
  takeDown: (millis) => Effect.all([node.stop, Effect.sleep(millis), node.restart], { discard: true }),
  empty: query("DELETE FROM coterie_lease"),
  backUp: query("CREATE TABLE backup AS TABLE coterie_lease"),
  isBackupOutdated: Effect.map(query(`SELECT ${termIn("coterie_lease")} > ${termIn("backup")}`), (is) => is === "t"),
  restore: query("DELETE FROM coterie_lease; INSERT INTO coterie_lease TABLE backup"),
  administer: query("VACUUM FULL coterie_lease"),
  leaveGuardOpen: Effect.gen(function* () {
    const { parameters, sql } = leaseLock(name, Number(yield* query(`SELECT ${termIn("coterie_lease")}`)))
    const client = new Client(url).on("error", () => {})
    yield* Effect.acquireRelease(
      Effect.promise(() => client.connect()),
      () => Effect.promise(() => client.end())
    )
    yield* Effect.promise(() => client.query("BEGIN").then(() => client.query(sql, [...parameters])))
  })
})

interface LeaseObject {
  readonly metadata: { readonly annotations?: object }
  readonly spec: { readonly leaseTransitions: number }
}

/** A Lease in a real API server. The hosts' account may touch nothing else. */
export const kubernetesStore = Effect.fnUntraced(function* (wan: Wan, secret: string) {
  const server = yield* startKubernetes({ addresses: wan.nodes.map(relayAddress) })
  const { url, ...account } = yield* Effect.promise(() => server.account("trial", [name]))
  const kubectl = (words: string, ...more: ReadonlyArray<string>) =>
    Effect.promise(() => server.kubectl(["--namespace=trial", ...words.split(" "), ...more]))
  const read = Effect.map(kubectl(`get lease ${name} --output=json`), (text) => JSON.parse(text) as LeaseObject)
  /** As the kubelet does it. A token that is bound to an object ends with that object. */
  const giveToken = Effect.fnUntraced(function* (bound: string) {
    yield* kubectl(`create secret generic ${bound}`)
    const token = yield* kubectl(`create token app --bound-object-kind=Secret --bound-object-name=${bound}`)
    writeFileSync(`${account.tokenFile}.new`, token)
    renameSync(`${account.tokenFile}.new`, account.tokenFile)
    return token.trim()
  })
  const firstToken = yield* giveToken("first")
  const isRefused = Effect.tryPromise(() => httpAnswer(`${url}/version`, { tls: server.tls, bearer: firstToken })).pipe(
    Effect.match({ onFailure: () => false, onSuccess: ({ status }) => status === 401 })
  )
  let backup: LeaseObject | undefined
  return {
    url,
    optionsAt: (at) => ({ store: `kubernetes:${at}?${new URLSearchParams(account).toString()}`, secret }),
    outage: "API server paused",
    takeDown: (millis) => pauseFor(server.node, millis),
    empty: kubectl(`delete lease ${name} --wait=false`),
    backUp: Effect.map(read, (lease) => (backup = lease)),
    isBackupOutdated: Effect.map(read, ({ spec }) => spec.leaseTransitions !== backup?.spec.leaseTransitions),
    // As after a restore of etcd: the transitions fall, and the notes are old.
    restore: Effect.suspend(() => {
      const patch = { metadata: { annotations: backup?.metadata.annotations }, spec: backup?.spec }
      return kubectl(`patch lease ${name} --type=merge --patch`, JSON.stringify(patch))
    }),
    rotateToken: Effect.gen(function* () {
      yield* giveToken("second")
      yield* kubectl("delete secret first --wait=false")
      yield* Effect.repeat(isRefused, { until: (is) => is, schedule: Schedule.spaced(250) })
    })
  } satisfies TrialStore
})

const pauseFor = (node: EngineNode, millis: number) =>
  Effect.all([node.pause, Effect.sleep(millis), node.resume], { discard: true })
