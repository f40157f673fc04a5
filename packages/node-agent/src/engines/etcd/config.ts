/** The keys of etcd in `backend`. */
import type { Schema } from "effect"

import { tlsKeys, userKeys } from "../../config/sections/engineKeys.ts"
import { groupedKeys } from "../groupedKeys.ts"

export const etcdKeys = { ...groupedKeys("http://127.0.0.1:2379"), ...userKeys, ...tlsKeys }

export type EtcdConfig = Schema.Struct.Type<typeof etcdKeys>
