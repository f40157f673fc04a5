import { describeEntrances } from "./contract.ts"
import { testEntrances } from "./entrances.ts"

describeEntrances(testEntrances)
