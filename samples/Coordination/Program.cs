using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

await using var paxi = PaxiClient.Connect(args.FirstOrDefault() ?? "localhost:4111");

await paxi.SetAsync("accounts/ann", "100");
var paid = await paxi.UpdateAsync(["accounts/ann", "accounts/bob"], entries =>
{
    var ann = int.Parse(entries["accounts/ann"]?.Text ?? "0", CultureInfo.InvariantCulture);
    var bob = int.Parse(entries["accounts/bob"]?.Text ?? "0", CultureInfo.InvariantCulture);
    return ann < 30 ? [] : [new Put("accounts/ann", $"{ann - 30}"), new Put("accounts/bob", $"{bob + 30}")];
});
Console.WriteLine($"{paid} {await paxi.GetStringAsync("accounts/ann")}");  // True 70
await paxi.DeleteAsync("accounts/bob");

await paxi.SetAsync("config/colour", "red");
await foreach (var entry in paxi.ScanAsync("config/"))
{
    Console.WriteLine($"{entry.Key} = {entry.Text}");
}

var colour = await paxi.GetEntryAsync("config/colour");
var result = await paxi.TransactIfAsync(
    when: [Condition.ModifiedAt("config/colour", colour!.ModRevision)],
    then: [new Put("config/colour", "green"u8.ToArray()), new DeleteRange(KeyRange.Of("drafts/colour"))]);
Console.WriteLine(result.Succeeded);  // False if somebody wrote in between

await foreach (var change in paxi.WatchAsync(KeyRange.Of("config/colour"), fromRevision: colour.ModRevision + 1))
{
    Console.WriteLine($"{change.Key} is now {change.Entry?.Text ?? "absent"}");
    break;  // It goes on until the loop is left or cancelled.
}

await foreach (var mirror in paxi.MirrorAsync("config/"))
{
    Console.WriteLine($"{mirror.State}: {mirror.Entries.Count} keys, of which {mirror.Changes.Count} have changed");
    Console.WriteLine(mirror.Entries["config/colour"].Text);  // green
    break;  // It also goes on until the loop is left or cancelled.
}

await using (var lease = await paxi.GrantLeaseAsync(TimeSpan.FromSeconds(10)))
{
    await paxi.PutAsync(new Put("services/web/1", "10.0.0.7:80"u8.ToArray()) { Lease = lease.Id });
    await WorkAsync(lease.Lost);
}

await using (var held = await paxi.AcquireLockAsync("locks/report"))
{
    await WorkAsync(held.Lost);
    var saved = await paxi.TransactIfAsync([held.IsHeld], [new Put("report", "done"u8.ToArray())]);
    Console.WriteLine($"saved: {saved.Succeeded}, with fence {held.Fence}");
}

await using (var leadership = await paxi.ElectAsync("scheduler", "starting"))
{
    await leadership.ProclaimAsync("10.0.0.7:80");
    Console.WriteLine((await paxi.LeaderAsync("scheduler"))?.Text);  // 10.0.0.7:80
    await WorkAsync(leadership.Lost);
}

var leader = await paxi.LeaderAsync("scheduler");
if (leader is not null)
{
    var lasts = Condition.CreatedAt(leader.Key, leader.CreateRevision);
    await paxi.TransactIfAsync([lasts], [new Put("jobs/7", $"assigned by {leader.Text}")]);
}

var products = Enumerable.Range(1, 500).ToDictionary(number => $"products/{number}", number => $"Product {number}");
var options = new ParallelOptions { MaxDegreeOfParallelism = 256 };
await Parallel.ForEachAsync(products, options, async (entry, cancellationToken) =>
    await paxi.SetAsync(entry.Key, entry.Value, cancellationToken));

static Task WorkAsync(CancellationToken cancellationToken) => Task.Delay(100, cancellationToken);
