using System.Collections.Concurrent;
using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Rest;
using Xunit;

namespace Paxi.Node.Tests.Rest;

/// <summary>A replica's list of keys takes bounded memory, however many it has.</summary>
public sealed class KeyPagesTests
{
    private const int PageBytes = 20_000;

    private static readonly string[] Keys = [.. Enumerable.Range(0, 5_000).Select(static n => $"k{n * 7919 % 5_000}")];

    private readonly ConcurrentQueue<int> _pages = new();

    [Fact]
    public async Task Pages_together_have_each_key_once_and_in_order()
    {
        // A key with many votes is named as often.
        var listed = await ListAsync([.. Enumerable.Repeat("k2", 2_000), .. Keys, .. Keys.Reverse()], static _ => 1);
        Assert.Equal([.. Keys.Order(StringComparer.Ordinal), ""], listed);
        Assert.All(_pages, static keys => Assert.InRange(keys, 1, PageBytes / 40));
    }

    [Fact]
    public async Task A_list_has_no_end_when_the_epoch_changes_between_its_pages() =>
        Assert.DoesNotContain("", await ListAsync(Keys, static page => page < 2 ? 1 : 2));

    [Fact]
    public async Task Binary_keys_are_listed() =>
        Assert.Equal(["\udc80", "é", ""], await ListAsync(["é", "\udc80"], static _ => 1));

    /// <returns>With an empty one for the mark at the end.</returns>
    private async Task<List<string>> ListAsync(string[] keys, Func<int, long> epochOfPage)
    {
        using var system = ActorSystem.Create("keys");
        var replica = system.ActorOf(Props.Create(() => new Holder(keys, epochOfPage, _pages)));
        using var body = new MemoryStream();
        var context = new DefaultHttpContext { Request = { Method = "GET" }, Response = { Body = body } };
        var access = new ReplicaAccess(new(1, 1), "paxos", true, [], false, replica, ActorRefs.Nobody);
        await new KeysEndpoint(access) { PageBytes = PageBytes }.HandleAsync(context, new RestPath(KeysEndpoint.Path, ""));

        var listed = new List<string>();
        using var reader = new BinaryReader(new MemoryStream(body.ToArray()));
        while (reader.BaseStream.Position < body.Length)
        {
            listed.Add(KeyEncoding.GetString(reader.ReadBytes(reader.ReadUInt16())));
        }

        return listed;
    }

    private sealed class Holder(string[] keys, Func<int, long> epochOfPage, ConcurrentQueue<int> pages) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            var query = (KeysQuery)message;
            query.Epoch = new Epoch(epochOfPage(pages.Count), [new(1, 1)]);
            query.Add(keys.Select(static key => new ObjectKey(KeyEncoding.GetBytes(key))));
            pages.Enqueue(query.Keys.Count);
            query.PassOn(Sender);
        }
    }
}
