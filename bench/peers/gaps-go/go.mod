module bench/gaps-go

go 1.24.0

require stint.invalid/stint v0.0.0-00010101000000-000000000000

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/dgryski/go-rendezvous v0.0.0-20200823014737-9f7001d12a5f // indirect
	github.com/klauspost/compress v1.18.0 // indirect
	github.com/redis/go-redis/v9 v9.17.2 // indirect
)

replace stint.invalid/stint => ../../../client/go
