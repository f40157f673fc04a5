/** `/v1/store` with the Valkey Cluster, for typed clients. */
import { Schema } from "effect"

import { storeApi } from "../../../features/groups/api.ts"
import { StoreReport } from "../../../features/groups/responses.ts"
import { ValkeyReport } from "../report/responses.ts"

export const ValkeyStoreReport = Schema.Struct({
  ...StoreReport.fields,
  valkey: Schema.optional(ValkeyReport)
})
export type ValkeyStoreReport = typeof ValkeyStoreReport.Type

export const ValkeyStoreApi = storeApi(ValkeyStoreReport)
