/** `/v1/store` with the Valkey Cluster, for typed clients. */
import { Schema } from "effect"

import { ValkeyReport } from "../../engines/valkey/report/responses.ts"
import { storeApi } from "../groups/api.ts"
import { StoreReport } from "../groups/responses.ts"

export const ValkeyStoreReport = Schema.Struct({
  ...StoreReport.fields,
  valkey: Schema.optional(ValkeyReport)
})
export type ValkeyStoreReport = typeof ValkeyStoreReport.Type

export const ValkeyStoreApi = storeApi(ValkeyStoreReport)
