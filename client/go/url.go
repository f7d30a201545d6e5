// SPDX-License-Identifier: MIT

package stint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// The parts of a URL are TLS, kind, user, password, hosts, path and query.
var urlForm = regexp.MustCompile(`^(?:(?:redis|valkey)(s?)(\+cluster|\+sentinel)?|unix)://(?:([^/?#:]*)(?::([^/?#]*))?@)?([^/?#@]*)([^?#]*)(?:\?([^#]+))?$`)

var parameterForm = regexp.MustCompile(`^\w{1,40}=`)

// The parameters of a URL. Those with true may also stand in the environment.
var parameters = map[string]bool{
	"db": false, "namespace": false, "eviction": false, "password_file": true, "server_durability": true,
	"sentinel_user": false, "sentinel_password": false, "sentinel_password_file": false,
	"tls_ca": true, "tls_cert": true, "tls_key": true, "tls_name": true, "tls_verify": true, "tls_fingerprint": true,
}

// findURL returns the given URL, or $STINT_URL, or that of the embedded Redis.
func findURL(ctx context.Context, given, program string) (string, error) {
	if text := cmp.Or(given, os.Getenv("STINT_URL")); text != "" {
		return text, nil
	}
	if _, isSet := os.LookupEnv("STINT_URL"); isSet {
		return "", errorf("INVALID", "STINT_URL is empty: set it, or unset it to use the embedded Redis")
	}
	out, err := exec.CommandContext(ctx, program, "embedded", "url").Output()
	if err != nil {
		return "", errorf("INVALID", "STINT_URL is not set, and `stint embedded url` fails: %v", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// parseURL reads a URL as stint(1) describes it. No error repeats it, since it may hold a password.
func parseURL(text string) (*redis.UniversalOptions, map[string]string, error) {
	m := urlForm.FindStringSubmatch(text)
	if m == nil {
		return nil, nil, errors.New("it is none of redis://, rediss://, unix://, redis+sentinel:// or redis+cluster://")
	}
	var fault error
	decode := func(text string) string {
		plain, err := url.PathUnescape(text)
		if err != nil {
			fault = errors.New("two hex digits must follow a %")
		}
		return plain
	}
	isTLS, kind, hosts, path, own := m[1] != "", m[2], m[5], m[6], map[string]string{}
	for pair := range strings.FieldsFuncSeq(m[7], func(c rune) bool { return c == '&' }) {
		name, value, _ := strings.Cut(pair, "=")
		if _, ok := parameters[name]; !ok || value == "" || strings.HasPrefix(name, "tls_") && !isTLS {
			if !parameterForm.MatchString(pair) { // It may be the rest of a password.
				return nil, nil, errors.New("it ends with something unknown")
			}
			return nil, nil, errors.New("its parameter " + name + " is unknown, empty or of no use")
		}
		own[name] = decode(value)
	}
	for name, isInEnvironment := range parameters {
		if isInEnvironment && own[name] == "" {
			own[name] = os.Getenv("STINT_" + strings.ToUpper(name))
		}
	}
	o := &redis.UniversalOptions{
		Username: decode(m[3]), Password: decode(m[4]), IsClusterMode: kind == "+cluster",
		SentinelUsername: own["sentinel_user"], SentinelPassword: own["sentinel_password"],
		Protocol: 2, DisableIdentity: true, ContextTimeoutEnabled: true, MaxRetries: -1,
		PoolSize: 256, // Each goroutine that waits for a task asks Redis by itself.
	}
	db, port := strings.TrimPrefix(path, "/"), "6379"
	if kind == "+sentinel" {
		o.MasterName, db, _ = strings.Cut(db, "/")
		o.MasterName, port = decode(o.MasterName), "26379"
	}
	if strings.HasPrefix(text, "unix:") {
		o.Addrs, db = []string{decode(path)}, ""
	}
	for host := range strings.FieldsFuncSeq(hosts, func(c rune) bool { return c == ',' }) {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host += ":" + port
		}
		o.Addrs = append(o.Addrs, host)
	}
	var err error
	if o.DB, err = strconv.Atoi(cmp.Or(own["db"], db, "0")); err != nil || o.DB < 0 || o.DB > 0 && o.IsClusterMode ||
		len(o.Addrs) == 0 || len(o.Addrs) > 1 && kind == "" || kind == "+sentinel" && o.MasterName == "" {
		return nil, nil, errors.New("its hosts or its path are wrong")
	}
	if isTLS {
		o.TLSConfig, err = tlsConfig(own)
		o.Dialer = tlsDialer(o.TLSConfig, o.Addrs[0])
	}
	return o, own, errors.Join(fault, err, readPassword(&o.Password, own["password_file"]),
		readPassword(&o.SentinelPassword, own["sentinel_password_file"]))
}

func readPassword(password *string, path string) error {
	if path == "" || *password != "" {
		return nil
	}
	text, err := os.ReadFile(path)
	line, _, _ := strings.Cut(strings.TrimPrefix(string(text), "\ufeff"), "\n")
	*password = strings.TrimRight(line, "\r")
	return err
}

func tlsConfig(own map[string]string) (*tls.Config, error) {
	c := &tls.Config{ServerName: own["tls_name"]}
	if path := own["tls_ca"]; path != "" {
		text, err := os.ReadFile(path)
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.Join(errors.New("tls_ca is no file of certificates"), err)
		}
	}
	if own["tls_cert"] != "" {
		pair, err := tls.LoadX509KeyPair(own["tls_cert"], own["tls_key"])
		if err != nil {
			return nil, err
		}
		c.Certificates = []tls.Certificate{pair}
	}
	switch pins := strings.ToLower(strings.ReplaceAll(own["tls_fingerprint"], ":", "")); {
	case pins != "":
		c.InsecureSkipVerify, c.VerifyConnection = true, func(s tls.ConnectionState) error {
			if sum := sha256.Sum256(s.PeerCertificates[0].Raw); !slices.Contains(strings.Split(pins, ","), hex.EncodeToString(sum[:])) {
				return errors.New("tls_fingerprint does not name the server's certificate")
			}
			return nil
		}
	case own["tls_verify"] == "none":
		c.InsecureSkipVerify = true
	case cmp.Or(own["tls_verify"], "full") != "full":
		return nil, errors.New("tls_verify must be full or none; for another name, give tls_name")
	}
	return c, nil
}

// tlsDialer also accepts the name of the URL's first host for a node that is known only by its address,
// because clusters and sentinels often announce addresses.
func tlsDialer(given *tls.Config, firstNode string) func(ctx context.Context, network, node string) (net.Conn, error) {
	first, _, _ := net.SplitHostPort(firstNode)
	return func(ctx context.Context, network, node string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(node)
		c := given.Clone()
		if c.ServerName == "" && net.ParseIP(host) != nil && net.ParseIP(first) == nil {
			if c.ServerName = first; !c.InsecureSkipVerify {
				c.InsecureSkipVerify, c.VerifyConnection = true, func(s tls.ConnectionState) error {
					leaf, o := s.PeerCertificates[0], x509.VerifyOptions{DNSName: first, Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
					for _, certificate := range s.PeerCertificates[1:] {
						o.Intermediates.AddCert(certificate)
					}
					if leaf.VerifyHostname(host) == nil {
						o.DNSName = host
					}
					_, err := leaf.Verify(o)
					return err
				}
			}
		}
		return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: 5 * time.Second}, Config: c}).DialContext(ctx, network, node)
	}
}
