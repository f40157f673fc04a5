import { etcdSuite } from "./engines/etcd.ts"
import { natsSuite } from "./engines/nats.ts"
import { rqliteSuite } from "./engines/rqlite.ts"
import { sentinelSuite } from "./engines/sentinel.ts"
import { valkeySuite } from "./engines/valkey.ts"

export const suites = [etcdSuite, rqliteSuite, natsSuite, valkeySuite, sentinelSuite]
