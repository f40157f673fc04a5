import { describeStoreFaults } from "./storeFaults.ts"

describeStoreFaults("rqlite", "all")
describeStoreFaults("etcd", "all")
describeStoreFaults("nats", "all")
