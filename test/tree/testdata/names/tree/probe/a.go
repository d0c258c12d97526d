package probe

type queue struct{ isDeaf, mutex, permuted bool }

func (q *queue) take() int { return 0 }

func take(result int) {}
