/**
 * Proofs that another process on this machine has died.
 *
 * A lease is waited out because nobody can tell a dead process from a slow one. The kernel of its machine can, so a
 * process there may release what the dead one held. A proof must never be wrong, but it may always be missing: the
 * lease then expires. `socketFiles.ts` has the proof itself.
 */
import { Context, Layer } from "effect"

import { machineWitness } from "./machineWitness.ts"
import { noWitness, type Witness } from "./Witness.ts"

/** The default uses the real machine. It proves nothing on a `TestClock`, or anywhere but in Node.js on Linux. */
export const DeathProofs: Context.Reference<Witness> = Context.Reference("@coterie/election/DeathProofs", {
  defaultValue: machineWitness
})

/** For a process whose work can outlive it. Its leases always expire. */
export const layerNoProofs: Layer.Layer<never> = Layer.succeed(DeathProofs, noWitness)
