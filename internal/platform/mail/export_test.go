package mail

import "net"

// SendOn is Send on an existing connection.
func (s *SMTP) SendOn(conn net.Conn, m Message) (string, error) {
	msg, err := s.encode(m)
	if err != nil {
		return "", err
	}
	return s.submit(conn, msg)
}
