using System.Net;
using Microsoft.AspNetCore.Http;
using Paxi.Node.HttpCommon;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>What a page in a browser can and cannot do. The headers are those that browsers send.</summary>
public sealed class BrowserTests(RestFixture server) : IClassFixture<RestFixture>
{
    private const string Agent = "User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36\r\n";

    public static TheoryData<string> Changes { get; } =
    [
        "/_paxi/quota?size=1g&version=1", "/members?leader=1.1",
        "/members?add=2.2", "/members?remove=1.2", "/crash?t=10", "/drop?id=1.2&t=1", "/slow?id=2.1&ms=30&t=3", "/flaky?id=2.1&p=0.25&t=3", "/partition?ids=1.1,2.1&t=3",
    ];

    [Theory]
    [MemberData(nameof(Changes))]
    [InlineData("/_paxi/keys?from=journal")]
    public async Task A_browsers_GET_changes_nothing(string target)
    {
        server.Replica.Take();
        foreach (var header in new[] { Agent, "Origin: http://elsewhere.example\r\n", "Sec-Fetch-Site: cross-site\r\n", "Sec-Fetch-Site: none\r\n", "Sec-Fetch-Site: same-origin\r\n" })
        {
            var answer = await server.SendAsync("GET", target, headers: header);
            Assert.Equal((403, "a browser cannot make changes with GET, because any page can send such a request; use paxi, curl, or POST\n"), (answer.Code, answer.Body));
        }

        Assert.Empty(server.Replica.Take());
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task A_foreign_pages_POST_changes_nothing(string target)
    {
        server.Replica.Take();
        foreach (var header in new[] { "Origin: http://elsewhere.example\r\n", "Origin: null\r\n", "Origin: http://127.0.0.1:3000\r\nSec-Fetch-Site: same-site\r\n", "Sec-Fetch-Site: cross-site\r\n" })
        {
            Assert.Equal(403, (await server.SendAsync("POST", target, "", Agent + header)).Code);
        }

        Assert.Empty(server.Replica.Take());
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task Programs_change_by_GET_and_POST(string target)
    {
        server.Replica.Take();
        foreach (var header in new[] { "", "User-Agent: curl/8.14.1\r\nAccept: */*\r\n", "User-Agent: Go-http-client/1.1\r\nAccept-Encoding: gzip\r\n" })
        {
            Assert.Equal(200, (await server.SendAsync("GET", target, headers: header)).Code);
            Assert.Equal(200, (await server.SendAsync("POST", target, "", header)).Code);
        }

        // Windows PowerShell calls itself a browser.
        Assert.Equal(200, (await server.SendAsync("POST", target, "", "User-Agent: Mozilla/5.0 (Windows NT; Windows NT 10.0; de-DE) WindowsPowerShell/5.1\r\n")).Code);
        var named = $"GET {target} HTTP/1.1\r\nHost: replica-1.example:8080\r\nConnection: close\r\n\r\n";
        Assert.Equal(200, (await server.ExchangeAsync(named)).Code);
        Assert.Equal(8, server.Replica.Take().Count);
    }

    [Theory]
    [InlineData("Origin: https://proxy.example\r\nSec-Fetch-Site: same-origin\r\n", 200)]
    [InlineData("Origin: https://proxy.example\r\n", 403)]
    [InlineData("Origin: http://proxy.example\r\nSec-Fetch-Site: same-origin\r\n", 403)]
    [InlineData("Origin: https://other.example\r\nSec-Fetch-Site: cross-site\r\n", 403)]
    public async Task The_page_behind_a_proxy_changes_something_only_over_https(string headers, int code)
    {
        server.Replica.Take();
        var answer = await server.ExchangeAsync(
            $"POST /crash?t=1 HTTP/1.1\r\nHost: proxy.example\r\n{headers}"
            + "Content-Length: 0\r\nConnection: close\r\n\r\n");

        Assert.Equal((code, code == 200 ? 1 : 0), (answer.Code, server.Replica.Take().Count));
    }

    [Theory]
    [InlineData("127.0.0.1:8080", 200)]
    [InlineData("[::1]:8080", 200)]
    [InlineData("localhost:8080", 200)]
    [InlineData("Replica-1.example:8080", 200)]
    [InlineData("rebound.example:8080", 403)]
    public async Task A_page_that_seems_our_own_changes_something_only_under_a_known_name(string host, int code)
    {
        server.Replica.Take();
        var answer = await server.ExchangeAsync(
            $"POST /crash?t=1 HTTP/1.1\r\nHost: {host}\r\nOrigin: http://{host}\r\n{Agent}Content-Length: 0\r\nConnection: close\r\n\r\n");

        Assert.Equal((code, code == 200 ? 1 : 0), (answer.Code, server.Replica.Take().Count));
    }

    [Theory]
    [InlineData("GET /b6")]
    [InlineData("PUT /b6")]
    [InlineData("DELETE /b6")]
    [InlineData("GET /v1/list/")]
    [InlineData("GET /history?key=b6")]
    [InlineData("GET /_paxi/browse?prefix=")]
    [InlineData("GET /metrics")]
    [InlineData("GET /_paxi/quota?size=1g&version=1")]
    [InlineData("GET /members?remove=1.2")]
    [InlineData("GET /crash?t=10")]
    [InlineData("GET /_paxi/keys?from=journal")]
    public async Task A_page_that_has_rebound_its_name_is_refused_whatever_headers_it_sets(string request)
    {
        foreach (var headers in new[] { Agent + "X-Forwarded-Proto: https\r\n", "User-Agent: curl/8\r\n", "" })
        {
            foreach (var host in new[] { "rebound.example:8080", "localhost.rebound.example.", "xn--.example" })
            {
                var answer = await server.ExchangeAsync(
                    $"{request} HTTP/1.1\r\nHost: {host}\r\n{headers}Content-Length: 0\r\nConnection: close\r\n\r\n");

                Assert.Equal(403, answer.Code);
            }
        }
    }

    [Theory]
    [InlineData("192.0.2.1", "GET", false, "", false)]
    [InlineData("192.0.2.1", "GET", false, "Accept-Language", true)]
    [InlineData("192.0.2.1", "GET", false, "Accept-Language Sec-Fetch-Mode", false)]
    [InlineData("192.0.2.1", "PUT", false, "Accept-Language", false)]
    [InlineData("192.0.2.1", "GET", true, "", true)]
    [InlineData("192.0.2.1", "POST", true, "", false)]
    [InlineData("::ffff:127.0.0.2", "GET", false, "X-Forwarded-For", true)]
    public void Programs_may_use_an_alias_except_on_loopback_or_to_administer_with_GET(
        string reached, string method, bool administers, string headers, bool isRefused)
    {
        var context = new DefaultHttpContext { Connection = { LocalIpAddress = IPAddress.Parse(reached) } };
        context.Request.Method = method;
        context.Request.Headers.Host = "paxi-client.shop.svc:8080";
        foreach (var name in headers.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            context.Request.Headers[name] = "*";
        }

        Assert.Equal(isRefused, new BrowserGuard([]).RefuseHost(context.Request, administers) is not null);
    }

    [Theory]
    [InlineData("localhost:8080", Agent)]
    [InlineData("replica-1.example", Agent)]
    [InlineData("proxy.example", Agent + "Sec-Fetch-Site: none\r\nX-Forwarded-For: 192.0.2.7\r\n")]
    [InlineData("replica-1.example.", "")]
    [InlineData("[::1]:8080", "")]
    [InlineData("paxi.localhost", "")]
    [InlineData("host.docker.internal:8080", "")]
    public async Task Known_names_and_proxies_with_HTTPS_can_read(string host, string headers)
    {
        var answer = await server.ExchangeAsync(
            $"GET /b6 HTTP/1.1\r\nHost: {host}\r\n{headers}Connection: close\r\n\r\n");

        Assert.Equal(200, answer.Code);
    }

    [Theory]
    [InlineData("/b1", "text/plain;charset=UTF-8")]
    [InlineData("/b1", "application/x-www-form-urlencoded")]
    [InlineData("/b1", "multipart/form-data; boundary=x")]
    [InlineData("/b1", null)]
    [InlineData("/b1", "text/ping")]
    [InlineData("/b1", "application/csp-report")]
    [InlineData("/", "text/plain")]
    public async Task A_foreign_form_writes_nothing(string target, string? type)
    {
        await server.SendAsync("PUT", "/b1", "kept");
        var headers = $"{Agent}Origin: http://elsewhere.example\r\n{(type is null ? "" : $"Content-Type: {type}\r\n")}";
        var answer = await server.SendAsync("POST", target, """{"Key":"b1","Value":"eA=="}""", headers);

        Assert.Equal((403, "a page of another site cannot write; use paxi or curl, or a proxy that allows the site to PUT\n"), (answer.Code, answer.Body));
        Assert.Equal("kept", (await server.SendAsync("GET", "/b1")).Body);
    }

    [Theory]
    [InlineData("Content-Type: text/ping\r\nPing-To: http://elsewhere.example/\r\n")]
    [InlineData("Content-Type: any/other\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: no-cors\r\n")]
    public async Task What_a_browser_posts_by_itself_writes_nothing(string headers)
    {
        Assert.Equal(403, (await server.SendAsync("POST", "/b5", "PING", Agent + headers)).Code);
        Assert.Equal("", (await server.SendAsync("GET", "/b5")).Body);
    }

    [Fact]
    public async Task A_browser_that_asks_first_is_not_allowed()
    {
        var answer = await server.SendAsync("OPTIONS", "/b2", headers: $"{Agent}Origin: http://elsewhere.example\r\nAccess-Control-Request-Method: PUT\r\n");

        Assert.Equal(405, answer.Code);
        Assert.DoesNotContain(answer.Headers.Keys, static name => name.StartsWith("Access-Control", StringComparison.OrdinalIgnoreCase));
    }

    [Theory]
    [InlineData("PUT", "Origin: http://front.example\r\nContent-Type: text/plain\r\n")]
    [InlineData("POST", "Origin: http://front.example\r\nContent-Type: application/octet-stream\r\n")]
    [InlineData("POST", "Origin: http://front.example\r\nSec-Fetch-Site: same-origin\r\n")]
    [InlineData("POST", "Origin: http://here\r\n")]
    [InlineData("POST", "Content-Type: application/x-www-form-urlencoded\r\n")]
    public async Task A_program_in_a_browser_behind_its_proxy_goes_on_writing(string method, string headers)
    {
        Assert.Equal(200, (await server.SendAsync(method, "/b3", "new", Agent + headers)).Code);
        Assert.Equal("new", (await server.SendAsync("GET", "/b3", headers: Agent)).Body);
    }

    [Theory]
    [InlineData("/b4")]
    [InlineData("/never")]
    [InlineData("/fails")]
    [InlineData("/history?key=b4")]
    [InlineData("/owner?key=%3Cscript%3E")]
    [InlineData("/slow?id=%3Cscript%3E&t=1")]
    [InlineData("/status")]
    [InlineData("/members")]
    [InlineData("/metrics")]
    [InlineData("/%FF")]
    public async Task No_answer_can_be_taken_for_a_page(string target)
    {
        await server.SendAsync("PUT", "/b4", "<script>alert(1)</script>");
        var answer = await server.SendAsync("GET", target, headers: "Accept: text/html\r\n");

        Assert.Equal("nosniff", answer.Headers["X-Content-Type-Options"]);
        Assert.True(answer.Headers["Content-Type"].StartsWith("text/plain", StringComparison.Ordinal) || answer.Headers["Content-Type"] == "application/json", answer.Headers["Content-Type"]);
    }
}
