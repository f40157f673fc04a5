import { describeChanges } from "./contract.ts"

describeChanges()
