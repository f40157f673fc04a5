/** What the API answers about the slots of a Valkey Cluster; see `responses.ts` for the conventions. */
import { Schema } from "effect"

import { ValkeyReport } from "../../engines/valkey/report/responses.ts"
import { StoreReport } from "../groups/responses.ts"

/** `/v1/store` with the Valkey Cluster. */
export const ValkeyStoreReport = Schema.Struct({
  ...StoreReport.fields,
  valkey: Schema.optional(ValkeyReport)
})
/** `/v1/store` with the Valkey Cluster. */
export type ValkeyStoreReport = typeof ValkeyStoreReport.Type
