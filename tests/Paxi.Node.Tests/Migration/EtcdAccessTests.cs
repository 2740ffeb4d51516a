using System.Net.Http.Json;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Migration;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Migration;

[Trait("Category", "etcd-users")]
public sealed class EtcdAccessTests
{
    private static readonly (string Role, string Type, KeyRange Range)[] Permissions =
    [
        ("shop", "READWRITE", KeyRange.Prefix("a/")),
        ("shop", "READ", KeyRange.Of("b")),
        ("shop", "READ", KeyRange.Between("a0", "b")),
        ("feed", "WRITE", KeyRange.From("x")),
        ("feed", "READ", KeyRange.Prefix("\uDCFD\"${")),
        ("feed", "READ", KeyRange.Between("nu", "null")),
        ("unused", "READWRITE", KeyRange.All),
    ];

    [ProgramFact("etcd", "etcdctl")]
    public async Task The_printed_configuration_allows_what_etcd_allows()
    {
        await using var etcd = new RealEtcd(FreePorts.Take(2));
        await etcd.UntilReadyAsync();
        await DefineUsersAsync(etcd);
        await using var file = File.OpenRead(await etcd.SaveAsync());
        var text = string.Join('\n', new EtcdSnapshot(file).Access.Configuration());
        Assert.Contains("Left out: the user \"a.b\\u000A}\"", text, StringComparison.Ordinal);
        Assert.Contains("Left out: the role \"unused\"", text, StringComparison.Ordinal);
        Assert.Contains("Left out: the permission of the role \"feed\" for \"[nu,", text, StringComparison.Ordinal);
        Assert.Contains("certificate = \"root\"\n    may = [read, write, members]", text, StringComparison.Ordinal);

        var section = HoconText.Parse("test", text.Replace("password-file", "token", StringComparison.Ordinal));
        var ann = AccessRules.Read(section.GetConfig("paxi"), "test").Identify("secrets/ann.password", null)!;
        await etcd.CallAsync("auth/enable", new { });
        var login = await etcd.CallAsync("auth/authenticate", new { name = "ann", password = "p" });
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", login.GetProperty("token").GetString());
        string[] bounds = ["a", "a/", "a0", "b", "b\0", "c", "x", "\uDCFD\"${", "\uDCFD\"$|"];
        foreach (var range in bounds.SelectMany((start, at) => bounds[(at + 1)..]
            .Select(end => KeyRange.Between(start, end)).Concat([KeyRange.Of(start), KeyRange.From(start)])))
        {
            await CompareAsync("range", range, new Scan(range));
            await CompareAsync("deleterange", range, new DeleteRange(range));
        }

        async Task CompareAsync(string method, KeyRange range, StoreCommand command)
        {
            using var response = await http.PostAsJsonAsync(
                new Uri($"{etcd.Url}/v3/kv/{method}"), new { key = range.Start, range_end = range.End });
            Assert.True(
                response.IsSuccessStatusCode == new CommandAccess(ann).Check(command) is null,
                $"{method} {KeyEncoding.Show(range.ToString())}: {await response.Content.ReadAsStringAsync()}");
        }
    }

    private static async Task DefineUsersAsync(RealEtcd etcd)
    {
        foreach (var name in Permissions.Select(static permission => permission.Role).Distinct())
        {
            await etcd.CallAsync("auth/role/add", new { name });
        }

        foreach (var (name, permType, range) in Permissions)
        {
            await etcd.CallAsync(
                "auth/role/grant", new { name, perm = new { permType, key = range.Start, range_end = range.End } });
        }

        await etcd.CallAsync("auth/user/add", new { name = "ann", password = "p" });
        await etcd.CallAsync("auth/user/add", new { name = "root", options = new { no_password = true } });
        await etcd.CallAsync("auth/user/add", new { name = "a.b\n}", options = new { no_password = true } });
        foreach (var (user, role) in new[] { ("ann", "shop"), ("ann", "feed"), ("root", "root"), ("a.b\n}", "shop") })
        {
            await etcd.CallAsync("auth/user/grant", new { user, role });
        }
    }
}
