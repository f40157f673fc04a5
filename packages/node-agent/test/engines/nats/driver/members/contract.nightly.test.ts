import { describeMembersContract } from "../../../../../../election/test/support/membersContract.ts"
import { membersAt } from "../natsDrivers.ts"

describeMembersContract("nats", membersAt)
