import { etcd } from "../../../src/engines/etcd/engine.ts"
import type { Suite } from "../Suite.ts"

export const etcdSuite: Suite = { kind: etcd, folders: ["etcd"], edits: {} }
