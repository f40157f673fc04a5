/**
 * How a process runs the service through each entrance. A program gets its node's `spec`, resolves once it has started,
 * and returns its `calls` and `stop`.
 */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { FilePromiseStore, HeartbeatLeaseTransport, LeasedQuorumElection, LeaseElection } from "@coterie/election"
import { openJobs } from "@coterie/election/jobs"
import { joinElection, lead } from "@coterie/election/lead"
import { ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { layerSqlite } from "@coterie/election/store/sqlite"
import { HeartbeatMembership } from "@coterie/membership"
import { HttpTransport } from "@coterie/membership/transport/http"
import { runShards } from "@coterie/rebalancer/runShards"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { Context, Effect, Layer, ManagedRuntime } from "effect"

import { defineFeature, makeAgent } from "../../src/compose.ts"
import { drain } from "../../src/features/drain/feature.ts"
import { lease as leaseFeature } from "../../src/features/lease/feature.ts"
import { scheduledJobs } from "../../src/features/scheduledJobs/feature.ts"
import { beatUntil, job, kinds, name, promiseCalls, promiseShards, task } from "./service.ts"

const urlOf = (port) => `http://127.0.0.1:${port}`
const fileOf = ({ folder, self }, file) => join(folder, `${self}-${file}`)
const storeOf = ({ folder }) => `sqlite:${join(folder, "app.db")}`
const peersOf = ({ ports }) => Object.entries(ports).map(([id, port]) => ({ id, address: urlOf(port) }))

/** The options of `lead`, `runShards` and `ShardCluster`. */
const placeOf = (spec) => ({
  name,
  self: spec.self,
  lease: spec.lease,
  ...spec.extra,
  ...(spec.place === "store"
    ? { store: storeOf(spec) }
    : {
        peers: Object.fromEntries(peersOf(spec).map(({ address, id }) => [id, address])),
        stateFile: fileOf(spec, "state.json"),
        secret: "sixteen characters"
      })
})
const jobsOf = (spec) => ({ name, self: spec.self, lease: spec.lease, store: storeOf(spec) })

/** The service with Effect, on the cluster that `onCluster` gives it. */
const withEffect =
  (onCluster, runnerOf = (spec) => ScheduledJobs.layer(jobsOf(spec))) =>
  async (spec, note) => {
    const { callsIn, layer } = kinds(spec, note)
    const jobs = spec.hasJob ? Layer.provide(job(note), runnerOf(spec)) : Layer.empty
    let calls
    const service = Layer.tap(Layer.mergeAll(layer, task(spec, note), jobs), (own) =>
      Effect.map(Effect.context(), (context) => (calls = callsIn(Context.merge(context, own))))
    )
    const runtime = ManagedRuntime.make(onCluster(service, spec))
    await runtime.runPromise(Effect.void)
    return { calls, stop: () => runtime.dispose() }
  }

const composed = (spec) => {
  const { extra, lease, ports, self } = spec
  const election =
    spec.place === "store"
      ? Layer.provide(
          LeaseElection.layer({ name, self, ttl: lease, ...extra }),
          layerSqlite({ path: join(spec.folder, "app.db") })
        )
      : Layer.provide(LeasedQuorumElection.layer({ lease, ...extra }), [
          HeartbeatLeaseTransport.layer,
          FilePromiseStore.layer(fileOf(spec, "state.json"))
        ])
  return election.pipe(
    Layer.provideMerge(HeartbeatMembership.layer({ cluster: name, self, peers: peersOf(spec) })),
    Layer.provide(HttpTransport.layerListening({ listen: { host: "127.0.0.1", port: ports[self] } }))
  )
}

const inAgent = (service, spec) => {
  const feature = defineFeature({ name, layer: () => service })
  const agent = makeAgent([leaseFeature, ...(spec.hasJob ? [drain, scheduledJobs] : []), feature])
  const config = agent.configFrom({
    cluster: name,
    node: { id: spec.self, stateFolder: join(spec.folder, "agents") },
    api: { ops: "127.0.0.1:0" },
    peer: { listen: `127.0.0.1:${spec.ports[spec.self]}` },
    membership: { peers: peersOf(spec) },
    election: {
      lease: `${spec.lease}ms`,
      ...(spec.place === "store" && { strategy: "store", store: storeOf(spec) }),
      ...spec.extra
    }
  })
  return Layer.unwrap(Effect.map(config, (checked) => agent.layer(checked)))
}

export const programs = {
  lead: async (spec, note) => {
    const stopping = new AbortController()
    const ended = lead({ ...placeOf(spec), signal: stopping.signal }, ({ check, signal, token }) =>
      beatUntil(signal, note, "task", () => (check(), token))
    )
    // It tells of no start, but refuses options before any I/O.
    await Promise.race([ended, sleep(0)])
    return { stop: () => (stopping.abort(), ended) }
  },
  joinElection: async (spec, note) => {
    const stopping = new AbortController()
    const handle = await joinElection(placeOf(spec))
    void beatUntil(stopping.signal, note, "task", handle.token)
    return { stop: () => handle.stop().then(() => stopping.abort()) }
  },
  openJobs: async (spec, note) => {
    const jobs = await openJobs({ ...jobsOf(spec), ...spec.extra })
    const period = spec.period ?? 1000
    const run = () =>
      jobs.runOnce({ name: "report", period }, ({ token }) => note({ beat: "job", token, millis: Date.now() }))
    const timer = setInterval(() => void run(), period)
    return { stop: () => (clearInterval(timer), jobs.stop()) }
  },
  runShards: async (spec, note) => {
    const started = Promise.withResolvers()
    const call =
      () =>
      async (...args) =>
        (await started.promise).call(...args)
    const shards = await runShards({ ...placeOf(spec), ...promiseShards(spec, () => note, call) })
    started.resolve(shards)
    return { calls: promiseCalls(shards), stop: shards.stop }
  },
  ShardCluster: withEffect((service, spec) => Layer.provide(service, ShardCluster.layer(placeOf(spec)))),
  layers: withEffect((service, spec) => Layer.provide(service, composed(spec))),
  agent: withEffect(inAgent, () => Layer.empty)
}
