import { describeStoreFaults } from "./storeFaults.ts"

describeStoreFaults("rqlite", "others")
describeStoreFaults("etcd", "all")
describeStoreFaults("nats", "all")
