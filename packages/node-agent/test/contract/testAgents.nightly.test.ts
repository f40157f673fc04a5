import { describeEntrances } from "./contract.ts"
import { testAgents } from "./entrances.ts"

describeEntrances(testAgents)
