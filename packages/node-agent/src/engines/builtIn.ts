/** The kinds of engine that Coterie brings. Each has its directory here, and no feature names one. */
import { etcd } from "./etcd/engine.ts"
import { nats } from "./nats/engine.ts"
import { rqlite } from "./rqlite/engine.ts"
import { sentinel } from "./sentinel/engine.ts"
import { valkeyKind } from "./valkey/engine.ts"

/** Those that come with the feature `groups`. */
export const enginesWithGroups = { rqlite, etcd, nats }

/** All of them. `check` knows them also in an agent that lacks their features. */
export const builtInEngines = { ...enginesWithGroups, valkey: valkeyKind(), sentinel }
