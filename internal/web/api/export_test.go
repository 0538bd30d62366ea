package api

// Routes returns the API's routes in the form "GET /orders/:id".
func Routes() (list []string) {
	for _, r := range new(API).routes() {
		list = append(list, r.method+" "+r.path)
	}
	return list
}
