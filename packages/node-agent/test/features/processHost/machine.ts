/** A machine with the built-in host. */
import { globSync, readFileSync, readlinkSync } from "node:fs"
import { join } from "node:path"

import { ReplicaHost } from "@coterie/rebalancer"
import { freePorts, pollUntil } from "@coterie/tools-engines"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { onTestFinished } from "vitest"

import { defineFeature, makeAgent } from "../../../src/compose.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { processHost } from "../../../src/features/processHost/feature.ts"
import { loggedEvents } from "../../support/loggedEvents.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** The tests stand in for the feature `replicas`. */
export const platform = makeAgent([drain, groups, processHost, defineFeature({ name: "test", findsGroups: true })])

export const until = (what, holds) =>
  pollUntil(async () => ((await holds()) ? undefined : what), { timeoutMillis: 60_000 })

/** Rejects unless the promise does. */
export const failureOf = (promise) =>
  promise.then(
    () => Promise.reject(new Error("it succeeded")),
    ({ message }) => message
  )

/** Opens something until the test ends. */
export const forTest = (effect) => {
  const scope = Scope.makeUnsafe()
  onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return Effect.runPromise(Scope.provide(effect, scope))
}

const portRange = async (count) => {
  const ports = await freePorts(count)
  const first = Math.min(...ports)
  const last = Math.max(...ports)
  return last - first === count - 1 ? `${first}-${last}` : portRange(count)
}

export const isAlive = (pid) => {
  try {
    return readlinkSync(`/proc/${pid}/cwd`) !== ""
  } catch {
    return false
  }
}

const groupOf = (pid) => Number(readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ")[2])

const pidIn = (file) => JSON.parse(readFileSync(file, "utf8")).process?.pid

/** `boot` ends the agent and starts the next one, with other keys if it gets any. The replicas end with the test. */
export const machine = async ({ kind, program }, given = {}) => {
  const folder: string = given.folder ?? (await forTest(temporaryFolder))
  const directory = given.host?.directory ?? join(folder, "replicas")
  const ports = await portRange(given.portCount ?? 12)
  const pathOf = ({ group, name }, file = "") => join(directory, `${group}@${name}`, file)
  const isOurs = (pid) => isAlive(pid) && readlinkSync(`/proc/${pid}/cwd`).startsWith(folder)
  const erasures = loggedEvents("replicas.erase")
  let scope = Scope.makeUnsafe()
  const halt = () => Effect.runPromise(Scope.close(scope, Exit.void))
  onTestFinished(async () => {
    await halt()
    const pids = globSync(`${folder}/*/*/replica.json`)
      .filter((file) => readFileSync(file)[0] === 123)
      .map(pidIn)
    for (const pid of new Set(pids.filter(isOurs))) process.kill(-groupOf(pid), "SIGKILL")
    await until("the replicas' end", () => !pids.some(isOurs))
  })
  const boot = async (changes = {}) => {
    await halt()
    scope = Scope.makeUnsafe()
    const { backend, confine, flags = [], host, id = "n1", profiles } = { ...given, ...changes }
    const config = platform.configFrom({
      cluster: "test",
      node: { id, stateFolder: folder },
      api: { ops: "127.0.0.1:0" },
      membership: { mode: "static" },
      election: { strategy: "none" },
      backend: { kind, ...backend },
      replicas: {
        host: { directory, ports, address: "127.0.0.1", ...host },
        profiles: { default: { program, flags, ...(confine !== undefined && { confine }) }, ...profiles }
      }
    })
    const built = Effect.flatMap(config, (checked) =>
      Layer.buildWithScope(Layer.provide(platform.layer(checked), erasures.layer), scope)
    )
    self.host = Context.get(await Effect.runPromise(built), ReplicaHost)
  }
  const self = {
    folder,
    directory,
    ports,
    halt,
    boot,
    pathOf,
    erased: () => erasures.lines.map(({ ground, group, replica }) => `${group} ${replica} ${ground}`),
    pidOf: (replica) => pidIn(pathOf(replica, "replica.json")),
    stateOf: async ({ group, name }) =>
      (await self.host.list()).find((one) => one.group === group && one.name === name),
    found: async (name, source = { _tag: "empty" }) => {
      const replica = await self.host.prepare("acme", name, { id: `id-${name}`, profile: "default" })
      return { ...replica, warnings: await self.host.founder.found(replica, source) }
    }
  }
  await boot()
  return self
}

export const powerCut = async (node, replica) => {
  await node.halt()
  const pid = node.pidOf(replica)
  process.kill(pid, "SIGKILL")
  await until("its end", () => !isAlive(pid))
}

export const backupOf = (...chunks) => ({ _tag: "backup", bytes: ReadableStream.from(chunks) })
