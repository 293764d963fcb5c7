package main

// reach says whether the requests of a row reached the store. A row that did not cannot tell stores apart.
type reach string

const (
	reachedFully  reach = "yes"
	reachedPartly reach = "partly"
	reachedNot    reach = "no"
	// The watch cache had the objects, and only asked the store whether they were current.
	reachedForRevision reach = "revision only"
	// The watch cache got each event from the store once, for all its watchers.
	reachedOnce reach = "once for all"
)

// The API server's names for what it asks of the store on behalf of a request.
var (
	getOperations      = []string{"get"}
	listOperations     = []string{"list", "listStream"}
	revisionOperations = []string{"getCurrentResourceVersion"}
	// A write that would change nothing only reads, and a list of one name is a get.
	allOperations = []string{"create", "update", "delete", "get", "list", "listStream"}
)

// reachOf compares requests of one verb with the API server's count of its own requests to the store meanwhile.
// It has no record for each request, so this is an estimate.
func reachOf(requests []request, storeRequests map[storeRequest]float64, watchCache bool) reach {
	if len(requests) == 0 {
		return reachedNot
	}
	verb := requests[0].verb
	// The API server counts by resource only, so other requests could be credited to those that cannot have reached it.
	candidates := map[string]float64{} // by resource
	for _, r := range requests {
		if isCachedGet := verb == "get" && r.acceptsOld && watchCache; !isCachedGet && !r.refused {
			candidates[r.resource]++
		}
	}
	share := func(operations []string) (reached float64) {
		for resource, count := range candidates {
			sent := 0.0
			for _, operation := range operations {
				sent += storeRequests[storeRequest{operation, resource}]
			}
			reached += min(sent, count)
		}
		return reached / float64(len(requests))
	}
	operations := allOperations
	switch {
	case verb == "get":
		operations = getOperations
	case verb == "list" && watchCache:
		operations = listOperations
	}
	// The margins allow for the API server's own reads.
	const few, most = 0.1, 0.9
	switch reached := share(operations); {
	case reached >= most:
		return reachedFully
	case reached > few:
		return reachedPartly
	case verb == "list" && share(revisionOperations) > few:
		return reachedForRevision
	}
	return reachedNot
}
