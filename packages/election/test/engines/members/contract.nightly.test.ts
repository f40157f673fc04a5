import { describeMembersContract } from "../../support/membersContract.ts"
import { membersAt } from "../../support/membersDrivers.ts"

for (const engine of ["rqlite", "etcd"] as const) describeMembersContract(engine, (url) => membersAt(engine, url))
