import { describeEntrances } from "./contract.ts"
import { realEntrances } from "./entrances.ts"

describeEntrances(realEntrances)
