/** The engines rqlite, etcd and NATS JetStream: their keys, and which driver each loads. */
import { Effect, Layer, type Schema } from "effect"

import { loginProblems } from "../../../config/checks/backendProblems.ts"
import { type Login, loginKeyNames, tokenKeys } from "../../../config/sections/engineKeys.ts"
import { defineEngine } from "../../../runtime/engines/Engines.ts"
import { etcdKeys, natsKeys, rqliteKeys } from "./config.ts"

const sources = ["url", "groups", "dataFolder"] as const

const groupedProblems = (
  engine: Login & Partial<Record<(typeof sources)[number], unknown>>,
  needed: string
): ReadonlyArray<Schema.FilterIssue> => {
  const [first, ...others] = sources.filter((source) => engine[source] !== undefined)
  return [
    ...(first === undefined ? [`needs ${needed}`] : []),
    ...others.map((source) => ({ path: [source], issue: `cannot be combined with ${first}` })),
    ...loginProblems(engine)
  ]
}

const drivers = Effect.promise(() => import("./driverLayer.ts"))

/** `backend.kind: rqlite` */
export const rqlite = defineEngine({
  keys: rqliteKeys,
  reloadable: loginKeyNames,
  check: (engine) => groupedProblems(engine, "one of url, groups or dataFolder"),
  groups: (engine, key) =>
    Layer.unwrap(Effect.flatMap(drivers, ({ rqliteDriver }) => rqliteDriver(engine, key))),
  members: (engine, key) =>
    Layer.unwrap(Effect.flatMap(drivers, ({ rqliteMembers }) => rqliteMembers(engine, key)))
})

/** `backend.kind: etcd` */
export const etcd = defineEngine({
  keys: etcdKeys,
  reloadable: loginKeyNames,
  check: (engine) => groupedProblems(engine, "url or groups"),
  groups: (engine, key) => Layer.unwrap(Effect.flatMap(drivers, ({ etcdDriver }) => etcdDriver(engine, key))),
  members: (engine, key) =>
    Layer.unwrap(Effect.flatMap(drivers, ({ etcdMembers }) => etcdMembers(engine, key)))
})

/** `backend.kind: nats` */
export const nats = defineEngine({
  keys: natsKeys,
  reloadable: [...loginKeyNames, ...Object.keys(tokenKeys), "system"],
  check: (engine) => loginProblems(engine),
  groups: (engine, key) => Layer.unwrap(Effect.flatMap(drivers, ({ natsDriver }) => natsDriver(engine, key))),
  members: (engine, key) =>
    Layer.unwrap(Effect.flatMap(drivers, ({ natsMembers }) => natsMembers(engine, key)))
})
