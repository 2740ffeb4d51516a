using Akka.Actor;
using Paxi.Actors.Clients;

await using var paxi = PaxiClient.Connect(args.FirstOrDefault() ?? "localhost:4111");

await paxi.SetAsync("42", "hello");
var swap = await paxi.CompareAndSetAsync("42", expected: "hello", "world");
Console.WriteLine($"{swap.Swapped} {await paxi.GetStringAsync("42")}");  // True world

// Underneath is an actor, for the Ask pattern.
var written = await paxi.Actor.Ask<Reply>(new Set("42", "again"));
Console.WriteLine(written.Outcome);                                      // Done, Failed or Unknown
var read = await paxi.Actor.Ask<Reply>(new Get("42"));
Console.WriteLine(read.Text);                                            // again
