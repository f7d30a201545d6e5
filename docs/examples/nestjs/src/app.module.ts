import {randomUUID} from 'node:crypto';

import {Body, Controller, Get, Headers, Module, NotFoundException, Param, ParseIntPipe,
        Post} from '@nestjs/common';

import {Database} from './database';
import {Order, OrdersService} from './orders.service';
import {requestIds} from './setup';

@Controller('orders')
class OrdersController {
    constructor(private readonly orders: OrdersService) {}

    @Post()
    place(@Body('item') item: string, @Headers('x-request-id') id?: string): Promise<object> {
        return requestIds.run(id ?? randomUUID(), () => this.orders.place(item));
    }

    @Get(':id')
    async find(@Param('id', ParseIntPipe) id: number): Promise<Order> {
        const order = await this.orders.find(id);
        if (order === undefined)
            throw new NotFoundException();
        return order;
    }
}

@Module({controllers: [OrdersController], providers: [Database, OrdersService]})
export class AppModule {}
