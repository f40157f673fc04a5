// @effect-diagnostics effectFnImplicitAny:off
import { TestCluster } from "@coterie/election/testing"
import { Effect } from "effect"

/** Starts one node with the layer `owner` and two with `caller`. Returns a function that runs effects on one of those. */
export const ownerAndCaller = Effect.fnUntraced(function* (owner, caller) {
  const cluster = yield* TestCluster.make({ layer: (node) => (node === "a" ? owner : caller) })
  yield* cluster.advance("15 seconds")
  return (effects) => cluster.run("b", Effect.all(effects))
})
