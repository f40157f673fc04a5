/** Proofs of death on the simulated machine. The bundle has them in place of the sockets in `/dev/shm`. */
import { type VirtualProcess, virtualWitness } from "@coterie/election/-/src/deaths/virtualWitness.ts"
import type { Witness } from "@coterie/election/-/src/deaths/Witness.ts"

/** Given to each process by `bundle.ts`. */
declare const virtualProcess: VirtualProcess

const witness = virtualWitness(virtualProcess)

/** What `DeathProofs` calls. */
export const machineWitness = (): Witness => witness
