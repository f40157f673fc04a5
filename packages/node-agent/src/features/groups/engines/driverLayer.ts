/** The drivers of rqlite, etcd and NATS. Each is imported only when it is configured, as each costs memory. */
import { Effect, Redacted, type Schema } from "effect"

import type { Login } from "../../../config/sections/engineKeys.ts"
import { readNamed, readTls, refuseUnread, userOf } from "../../../runtime/engines/credentials.ts"
import type { etcdKeys, natsKeys, rqliteKeys } from "./config.ts"

/** The name of the group when `url` names the only one. */
const onlyGroup = "default"

const groupOptions = Effect.fnUntraced(function* (engine: Schema.Struct.Type<typeof etcdKeys>, key: string) {
  const { groups, tls, url } = engine
  const user = yield* userOf(engine, key)
  return {
    groups: url === undefined ? (groups ?? []) : [{ name: onlyGroup, url }],
    ...(user === undefined ? {} : { auth: user }),
    ...(tls === undefined ? {} : { tls: yield* readTls(tls, key) })
  }
})

const rqliteOptions = Effect.fnUntraced(function* (
  engine: Schema.Struct.Type<typeof rqliteKeys>,
  key: string
) {
  const { dataFolder } = engine
  return {
    ...(yield* groupOptions(engine, key)),
    ...(dataFolder === undefined ? {} : { discovery: { folder: dataFolder } })
  }
})

const natsOptions = Effect.fnUntraced(function* (engine: Schema.Struct.Type<typeof natsKeys>, key: string) {
  const { consumers, servers, system, tls, url } = engine
  const auth = yield* natsLogin(engine, key)
  const systemAuth = system && (yield* natsLogin(system, `${key}.system`))
  return {
    url,
    ...(servers === undefined ? {} : { servers }),
    ...(consumers === undefined ? {} : { consumers }),
    ...(auth === undefined ? {} : { auth }),
    ...(systemAuth === undefined ? {} : { system: systemAuth }),
    ...(tls === undefined ? {} : { tls: yield* readTls(tls, key) })
  }
})

const natsLogin = Effect.fnUntraced(function* (login: Login, key: string) {
  const { credentials_file, token } = login
  yield* refuseUnread(login, "token", key)
  if (token !== undefined) return { token }
  return credentials_file === undefined
    ? yield* userOf(login, key)
    : { credentials: Redacted.make(yield* readNamed(credentials_file, `${key}.credentials_file`)) }
})

/** The driver of rqlite. */
export const rqliteDriver = Effect.fnUntraced(function* (
  engine: Schema.Struct.Type<typeof rqliteKeys>,
  key: string
) {
  const { layerRqlite } = yield* Effect.promise(() => import("@coterie/election/engine/rqlite"))
  return layerRqlite(yield* rqliteOptions(engine, key))
})

/** The driver of etcd. */
export const etcdDriver = Effect.fnUntraced(function* (
  engine: Schema.Struct.Type<typeof etcdKeys>,
  key: string,
  more?: { readonly rttSinceStart: boolean }
) {
  const { layerEtcd } = yield* Effect.promise(() => import("@coterie/election/engine/etcd"))
  return layerEtcd({ ...(yield* groupOptions(engine, key)), ...more })
})

/** The driver of NATS. */
export const natsDriver = Effect.fnUntraced(function* (
  engine: Schema.Struct.Type<typeof natsKeys>,
  key: string
) {
  const { layerNats } = yield* Effect.promise(() => import("@coterie/election/engine/nats"))
  return layerNats(yield* natsOptions(engine, key))
})

/** The driver that changes the members of rqlite. */
export const rqliteMembers = Effect.fnUntraced(function* (
  engine: Schema.Struct.Type<typeof rqliteKeys>,
  key: string
) {
  const { layerRqliteMembers } = yield* Effect.promise(() => import("@coterie/election/members/rqlite"))
  return layerRqliteMembers(yield* rqliteOptions(engine, key))
})

/** The driver that changes the members of etcd. */
export const etcdMembers = Effect.fnUntraced(function* (
  engine: Schema.Struct.Type<typeof etcdKeys>,
  key: string
) {
  const { layerEtcdMembers } = yield* Effect.promise(() => import("@coterie/election/members/etcd"))
  return layerEtcdMembers(yield* groupOptions(engine, key))
})

/** The driver that changes the members of NATS. */
export const natsMembers = Effect.fnUntraced(function* (
  engine: Schema.Struct.Type<typeof natsKeys>,
  key: string
) {
  const { layerNatsMembers } = yield* Effect.promise(() => import("@coterie/election/members/nats"))
  return layerNatsMembers(yield* natsOptions(engine, key))
})
