/** Says how far a process at rest exceeds its replicas' processor time. Both costs have the same unit. */
export const overReplicaShare = (what: string, cost: number, replicasCost: number): ReadonlyArray<string> =>
  cost <= replicasCost
    ? []
    : [
        `${what} took ${((100 * cost) / replicasCost).toFixed(0)} % of its replicas' processor time; the target is 100 %`
      ]
