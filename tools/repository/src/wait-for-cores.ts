/** Runs before each file with real processes, in the gate and the nightly run. */
import { thisMachine, untilSpare } from "./spareCores.ts"

await untilSpare(0.5, thisMachine)
