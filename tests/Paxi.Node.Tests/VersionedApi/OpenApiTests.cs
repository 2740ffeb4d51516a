using Paxi.Actors.Commands;
using Paxi.Node.Monitoring;
using Paxi.Node.VersionedApi;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

public sealed class OpenApiTests
{
    [Fact]
    public void The_document_has_exactly_the_routes_and_their_parameters()
    {
        var api = new ApiEndpoint(null!, true, ReadMode.Log, static () => 1, new RequestTimes(new(1, 1)), default);
        var served = api.Routes.Select(static route => Describe(route.Method, route.Template,
        [
            .. route.Template.TrimEnd('}').Split('{').Skip(1).Select(static name => $"path:{name}"),
            .. route.Query.Select(static name => $"query:{name}"),
            .. route.Headers.Select(static name => $"header:{name}"),
        ]));
        var documented = OpenApi.Operations.Select(static one => Describe(one.Method, one.Template,
            one.Operation["parameters"]!.AsArray().Select(OpenApi.Resolve)
                .Select(static parameter => $"{parameter["in"]}:{parameter["name"]}")));
        Assert.Equal(served.Order(), documented.Order());
    }

    private static string Describe(string method, string template, IEnumerable<string> parameters) =>
        $"{method} {template} {string.Join(' ', parameters.Order())}";
}
