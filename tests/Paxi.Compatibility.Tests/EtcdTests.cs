using System.Net;
using System.Net.Http.Headers;
using Google.Protobuf.Reflection;
using Paxi.Node.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// Every released method of etcd's gRPC API is served, and its fields keep their numbers and types. The names of
/// messages and fields are not sent, so they are not recorded.
/// </summary>
public sealed class EtcdTests
{
    private const string Unimplemented = "12";

    /// <summary>The other methods get an empty message. These two would wait after one.</summary>
    private static readonly Dictionary<string, byte[]> Requests = new()
    {
        ["/etcdserverpb.Watch/Watch"] = [0x0a, 3, 0x0a, 1, (byte)'k'],
        ["/v3lockpb.Lock/Lock"] = [0x0a, 1, (byte)'l'],
    };

    [Fact]
    public async Task Methods_and_fields_remain()
    {
        var address = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        await using var cluster = await LocalCluster.StartAsync(1, $"etcd-address.\"1.1\" = \"{address}\"");
        await cluster.UntilRevisionsBeginAsync();
        Assert.False(await IsServedAsync(cluster.Http, address, "/etcdserverpb.KV/NoSuchMethod"));
        var present = new List<string>();
        foreach (var method in Services().SelectMany(static service => service.Methods))
        {
            var path = $"/{method.Service.FullName}/{method.Name}";
            if (await IsServedAsync(cluster.Http, address, path))
            {
                present.Add($"{path} takes {Kind(method.IsClientStreaming)}, returns {Kind(method.IsServerStreaming)}");
                present.AddRange(Fields($"{path} request ", method.InputType, []));
                present.AddRange(Fields($"{path} response ", method.OutputType, []));
            }
        }

        Released.AssertKept("etcd.txt", present);
    }

    private static IEnumerable<ServiceDescriptor> Services() => typeof(NodeHost).Assembly.GetTypes()
        .Select(static type => type.GetProperty("Descriptor", typeof(ServiceDescriptor))?.GetValue(null))
        .OfType<ServiceDescriptor>().OrderBy(static service => service.FullName, StringComparer.Ordinal);

    private static string Kind(bool isStream) => isStream ? "a stream" : "one message";

    /// <summary>A field is named by the numbers on the path to it.</summary>
    /// <param name="outer">The messages around this one. A transaction can contain transactions.</param>
    private static IEnumerable<string> Fields(string path, MessageDescriptor message, MessageDescriptor[] outer) =>
        outer.Contains(message) ? [] : message.Fields.InFieldNumberOrder().SelectMany(field =>
        {
            var name = $"{path}{field.FieldNumber}";
            var inner = field.FieldType switch
            {
                FieldType.Message => Fields($"{name}.", field.MessageType, [.. outer, message]),
                FieldType.Enum => field.EnumType.Values.Select(value => $"{name}: {value.Name} = {value.Number}"),
                _ => [],
            };
            return inner.Prepend($"{name}: {(field.IsRepeated ? "repeated " : "")}{field.FieldType}");
        });

    /// <summary>Any answer but Unimplemented counts, including one that rejects the request.</summary>
    private static async Task<bool> IsServedAsync(HttpClient http, string address, string path)
    {
        var message = Requests.GetValueOrDefault(path, []);
        using var request = new HttpRequestMessage(HttpMethod.Post, address + path)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent([0, 0, 0, 0, (byte)message.Length, .. message]),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        using var answer = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        answer.EnsureSuccessStatusCode();

        // The first byte of a message arrives, or the call ends and its trailers can be read.
        using var timeout = new CancellationTokenSource(LocalCluster.Timeout);
        var body = await answer.Content.ReadAsStreamAsync(timeout.Token);
        return await body.ReadAsync(new byte[1], timeout.Token) > 0 || answer.Headers.Concat(answer.TrailingHeaders)
            .Single(static header => header.Key == "grpc-status").Value.Single() != Unimplemented;
    }
}
