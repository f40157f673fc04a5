/** Runs before each file with real processes in CI: its hooks and tests wait until the machine has room for them. */
import { beforeAll, beforeEach } from "vitest"

import { makeAdmission, thisMachine, waitMillisMax } from "./spareCores.ts"

const admit = makeAdmission(0.4, thisMachine)
// Not at once, so that loading the file fills the time of the first sample.
beforeAll(admit, 2 * waitMillisMax)
beforeEach(admit, 2 * waitMillisMax)
