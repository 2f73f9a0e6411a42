// The parts of the outgoing HTTP client that no test with real processes can reach
// (tests/cluster/encryption/outgoing_test.py).
#include <gtest/gtest.h>

#include "tls/outgoing/timed_stream.hpp"
#include "values/url.hpp"

namespace weir::outgoing {
namespace {

using Tcp = boost::asio::ip::tcp;

TEST(Outgoing, ReadsUrls) {
  const values::Url url = values::parse_url("HTTPS://[::1]?a=b#part").value();
  EXPECT_TRUE(url.is_tls);
  EXPECT_EQ(url.server.text() + ' ' + url.authority + ' ' + url.target, "[::1]:443 [::1] /?a=b");
  EXPECT_EQ(values::parse_url("http://localhost/a").value().server.text(), "localhost:80");
  EXPECT_EQ(values::parse_url("http://127.0.0.1.example:81/?a[]=1").value().server.text(), "127.0.0.1.example:81");
  const values::Url proxy = values::parse_url("http://u:p%40@localhost/a@b", values::UserInfo::allowed).value();
  EXPECT_EQ(proxy.user_info + ' ' + proxy.authority + ' ' + proxy.target, "u:p%40 localhost /a@b");
  for (const char* text : {"", "localhost/a", "ftp://localhost", "http://", "http://:80", "http://u:p@localhost",
                           "http://localhost:0", "http://localhost/a b", "http://localhost/a\r\nb"}) {
    EXPECT_FALSE(values::parse_url(text)) << text;
  }
}

TEST(Outgoing, TriesTheNextAddressAfterOneThatRefusesAndOneThatIsSilent) {
  boost::asio::io_context context;
  const Tcp::endpoint any_port(boost::asio::ip::address_v4::loopback(), 0);
  const Tcp::socket refusing(context, any_port);
  // Linux drops the packets of a connection for which the backlog has no room.
  Tcp::acceptor silent(context, any_port);
  silent.listen(0);
  Tcp::socket queued(context);
  queued.connect(silent.local_endpoint());
  const Tcp::acceptor working(context, any_port);

  Timer timer({.total = std::chrono::minutes(1)});
  TimedStream stream;
  stream.use(timer);
  Addresses failed;
  EXPECT_FALSE(stream.connect({refusing.local_endpoint(), silent.local_endpoint(), working.local_endpoint()}, failed));
  EXPECT_EQ(failed, (Addresses{refusing.local_endpoint(), silent.local_endpoint()}));
  EXPECT_TRUE(stream.is_quiet());
}

}  // namespace
}  // namespace weir::outgoing
