/**
 * The clusters on which the contract runs. Each has `start(self, spec)`, `stop(self)`, `crash(self)`, `ask(self,
 * request, ...args)`, `until(condition)`, `millis()` and `close()`, and gives its nodes' events to `record`.
 */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off missingLayerContext:off
import { fork } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"

import { LeaseStore } from "@coterie/election"
import { ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { TestCluster } from "@coterie/election/testing"
import { defineFeature, makeAgent } from "@coterie/node-agent/compose"
import { TestCluster as Agents } from "@coterie/node-agent/testing"
import { testShards } from "@coterie/rebalancer/testShards"
import { freePorts, pollUntil } from "@coterie/tools-engines"
import { Clock, Effect, Exit, Layer, Logger, ManagedRuntime, Scope } from "effect"
import { TestClock } from "effect/testing"

import { job, kinds, name, promiseCalls, promiseShards, requests, task } from "./service.ts"

export const nodes = ["a", "b", "c"]

const onRealTime = {
  until: (condition) => pollUntil(() => (condition() ? undefined : String(condition)), { timeoutMillis: 90_000 }),
  millis: async () => performance.now()
}

const noteOf = (record) => (node) => (event) => record({ at: process.hrtime.bigint(), node, ...event })

/** Real processes, on real sockets and a SQLite file. */
export const inProcesses = async (record) => {
  const free = await freePorts(nodes.length)
  const ports = Object.fromEntries(nodes.map((node, index) => [node, free[index]]))
  const running = new Map()
  const ask = (self, request, ...args) => running.get(self).ask(request, args)
  const crash = async (self) => {
    const { child, exited } = running.get(self)
    running.delete(self)
    child.kill("SIGKILL")
    await exited
  }
  const start = async (self, spec) => {
    const program = join(process.env["COTERIE_PROGRAMS"], "contractNode.js")
    const child = fork(program, [JSON.stringify({ ...spec, self, ports })], {
      execArgv: [],
      serialization: "advanced",
      silent: true
    })
    for (const output of [child.stdout, child.stderr])
      output.on("data", (text) => record({ node: self, log: String(text) }))
    const exited = once(child, "close")
    const waiting = []
    child.on("message", ({ error, event, id, value }) => {
      if (event !== undefined) record({ node: self, ...event })
      else if (error === undefined) waiting[id].resolve(value)
      else waiting[id].reject(new Error(error))
    })
    void exited.then(() => waiting.forEach(({ reject }) => reject(new Error(`${self} has exited`))))
    const send = (request, args) => {
      child.send({ id: waiting.push(Promise.withResolvers()) - 1, request, args })
      return waiting.at(-1).promise
    }
    running.set(self, { child, exited, ask: send })
    await send("start", []).catch(async (error) => {
      await crash(self)
      throw error
    })
  }
  return {
    ...onRealTime,
    start,
    ask,
    crash,
    kill: crash,
    stop: (self) => ask(self, "stop").finally(() => crash(self)),
    close: () => Promise.all([...running.keys()].map(crash))
  }
}

/** `start` makes a test cluster whose nodes are stopped, from the layer of each node. */
const onVirtualTime = (start) => async (record) => {
  const runtime = ManagedRuntime.make(Layer.mergeAll(TestClock.layer(), Logger.layer([]), LeaseStore.layerMemory))
  const scope = Scope.makeUnsafe()
  const specs = new Map()
  const callsIn = new Map()
  const layer = (self) => {
    const spec = specs.get(self)
    const note = noteOf(record)(self)
    const own = kinds({ ...spec, kind: { ...spec.kind, ...spec.extra } }, note)
    callsIn.set(self, own.callsIn)
    const jobs = spec.hasJob ? Layer.provide(job(note), ScheduledJobs.layerOnStore({ name, self })) : Layer.empty
    return Layer.mergeAll(own.layer, task(spec, note), jobs)
  }
  const cluster = await runtime.runPromise(Scope.provide(start(layer), scope))
  // Only one wait may advance the clock at a time.
  let last = Promise.resolve()
  const run = (effect) => {
    const result = last.then(() => runtime.runPromise(effect))
    last = result.catch(() => {})
    return result
  }
  const ask = (self, request, ...args) =>
    Effect.flatMap(Effect.context(), (context) =>
      Effect.promise(async () => requests[request](callsIn.get(self)(context), noteOf(record)(self), ...args))
    )
  return {
    start: (self, spec) => {
      specs.set(self, spec)
      return run(Effect.andThen(cluster.relocate(self, spec.machine ?? self), cluster.start(self)))
    },
    kill: (self) => run(cluster.kill(self)),
    stop: (self) => run(cluster.stop(self)),
    crash: (self) => run(cluster.crash(self)),
    ask: (self, ...request) => run(cluster.run(self, ask(self, ...request))),
    until: (condition) => run(cluster.until(Effect.sync(condition))),
    millis: () => run(Clock.currentTimeMillis),
    close: () => run(Scope.close(scope, Exit.void)).finally(() => runtime.dispose())
  }
}

export const onTestCluster = onVirtualTime((layer) => TestCluster.make({ layer, stopped: nodes }))

export const onTestAgents = onVirtualTime((layer) =>
  Agents.make({
    agent: makeAgent([defineFeature({ name, layer: ({ node }) => layer(node.id) })]),
    config: { drain: { readinessDelay: "0s" } },
    stopped: nodes
  })
)

export const onTestShards = async (record) => {
  let started
  const hosts = new Map()
  const ended = new Set()
  const end = (how) => (self) => (ended.add(hosts.get(self)), hosts.get(self)[how]())
  const call =
    (self) =>
    (...args) =>
      hosts.get(self).call(...args)
  const logger = { info() {}, warn() {}, error() {} }
  const start = async (self, spec) => {
    const { expect: _, ...options } = promiseShards(spec, noteOf(record), call)
    const isFirst = [...hosts.values()].every((host) => ended.has(host))
    if (isFirst) started = await testShards({ ...options, ...spec.extra, logger, hosts: [self] })
    hosts.set(self, isFirst ? started.hosts[0] : await started.add(self))
  }
  let last = Promise.resolve()
  return {
    ...onRealTime,
    start: (self, spec) => (last = last.catch(() => {}).then(() => start(self, spec))),
    stop: end("stop"),
    crash: end("kill"),
    ask: async (self, request, ...args) =>
      requests[request](promiseCalls(hosts.get(self)), noteOf(record)(self), ...args),
    close: async () => started?.stop()
  }
}

/** Each node is a cluster of its own. */
export const onLayerLocal = async (record) => {
  const running = new Map()
  const stop = (self) => running.get(self).runtime.dispose()
  return {
    ...onRealTime,
    start: async (self, spec) => {
      const { callsIn, layer } = kinds(
        { ...spec, kind: { shards: spec.kind.shards, ...spec.extra } },
        noteOf(record)(self),
        "layerLocal"
      )
      const runtime = ManagedRuntime.make(Layer.provideMerge(layer, Logger.layer([])))
      running.set(self, { runtime, calls: callsIn(await runtime.runPromise(Effect.context())) })
    },
    stop,
    ask: async (self, request, ...args) => requests[request](running.get(self).calls, noteOf(record)(self), ...args),
    close: () => Promise.all([...running.keys()].map(stop))
  }
}
