/** What the election benchmarks compare. */

import { type BenchmarkStore, benchmarkStores } from "./leaseStores.ts"

/** A side of the comparison. `id` is its name for `--system`. */
export type ElectionSystem = { readonly id: string; readonly name: string } & (
  | { readonly kind: "leasedQuorum" }
  | { readonly kind: "lease"; readonly store: BenchmarkStore }
  | { readonly kind: "etcd" }
)

export const electionSystems: ReadonlyArray<ElectionSystem> = [
  { id: "quorum", name: "LeasedQuorumElection", kind: "leasedQuorum" },
  ...benchmarkStores.map(
    (store) => ({ id: store.id, name: `LeaseElection, ${store.name}`, kind: "lease", store }) as const
  ),
  { id: "raft", name: "etcd's own Raft", kind: "etcd" }
]
