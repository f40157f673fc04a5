/** The field `valkey` of `/v1/store`, and its lines in `coterie engine`. */
import { noteLines, problemLines } from "../../../cli/print/describeProblems.ts"
import type { StoreField } from "../../EngineKind.ts"
import { describeShards } from "./describeShards.ts"
import { ValkeyReport } from "./responses.ts"

/** Every server of the Valkey Cluster, and what is wrong. */
export const valkeyStoreField: StoreField<typeof ValkeyReport> = {
  name: "valkey",
  schema: ValkeyReport,
  lines: ({ notes, problems, shards }, paint, findings) => [
    ...(shards.length === 0 ? [] : describeShards(shards, paint)),
    ...problemLines(problems, paint, findings),
    ...noteLines(notes, paint, findings)
  ]
}
